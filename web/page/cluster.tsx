// A cluster's nodes as tiles and as a table, and its pools as a tree.

import type { ComponentChildren, VNode } from "preact";
import type { Listing, Query, Usage } from "#web/view.ts";
import { Facts } from "./facts.tsx";
import { timeText } from "./words.ts";

interface ClusterProps {
  readonly nodes: readonly Usage[];
  readonly pools: Listing<Usage>;
  readonly query: Query;
  readonly select: (node: string) => void;
  /** The addresses of the selected node, or the results of the search. */
  readonly children: ComponentChildren;
}

export function Cluster({ nodes, pools, query, select, children }: ClusterProps): VNode {
  const urgent = nodes.toSorted(
    (a, b) =>
      Number(b.severity === "problem") - Number(a.severity === "problem") || b.percent - a.percent,
  );
  const selected = nodes.findLast(({ name }) => name === query.node);
  return (
    <>
      {nodes.length > 0 && (
        <section class={selected ? "card map" : "card"}>
          <h2>Nodes and their use</h2>
          <p class="quiet">
            Each tile is a node, filled as far as its addresses are in use. A striped node is not
            ready.
          </p>
          <div class="tiles" aria-hidden="true">
            {nodes.map(({ name, status, percent, used, severity }, index) => (
              <i
                key={index}
                title={`${name}: ${status}, ${used}`}
                data-severity={severity}
                data-selected={name === query.node}
                style={{ "--used": `${percent}%` }}
                onClick={() => select(name)}
              />
            ))}
          </div>
        </section>
      )}
      {query.node !== "" && (
        <section class="card details" aria-label="Node">
          <h2>{query.node}</h2>
          <Facts
            facts={{
              Status: selected?.status,
              Blocks: selected?.blocks.join(" "),
              "In use": selected?.used,
              "Last write": timeText(selected?.silentSince),
            }}
          />
          <button onClick={() => select("")}>Close {query.node}</button>
        </section>
      )}
      {children}
      <UsageTable
        title="Nodes"
        rows={urgent.slice(0, query.rows)}
        total={nodes.length}
        select={select}
      />
      <UsageTable title="Pools" {...pools} />
    </>
  );
}

function UsageTable({
  title,
  rows,
  total,
  select,
}: Listing<Usage> & { readonly title: string; readonly select?: (name: string) => void }): VNode {
  return (
    <section class="card">
      <h2>
        {title}
        <small>
          {rows.length} of {total} shown
        </small>
      </h2>
      {total > 0 && (
        <table aria-label={title}>
          <thead>
            <tr>
              <th>Name</th>
              <th>Status</th>
              <th class="wide">Blocks</th>
              <th>In use</th>
            </tr>
          </thead>
          <tbody>
            {rows.map(({ name, status, blocks, percent, used, depth }, index) => (
              <tr key={index}>
                <th scope="row" style={{ paddingLeft: `${depth}rem` }}>
                  {depth > 0 && "└ "}
                  {select ? (
                    <a href="#top" onClick={() => select(name)}>
                      {name}
                    </a>
                  ) : (
                    name
                  )}
                </th>
                <td>{status}</td>
                <td class="wide mono">{blocks.join(" ")}</td>
                <td class="use">
                  <meter max={100} high={90} value={percent} aria-label={`Use of ${name}`} /> {used}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
