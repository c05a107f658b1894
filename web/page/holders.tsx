// The table of holders, and the details of one address.

import type { VNode } from "preact";
import { type Addresses, type Holder, type Query, ipv4Number, shownKind } from "#web/view.ts";
import { Facts } from "./facts.tsx";
import { KIND_NAMES, kindOf, stateOf, timeText } from "./words.ts";

interface HolderProps {
  readonly addresses: Addresses;
  readonly query: Query;
}

export function HolderTable({
  addresses: { rows, total },
  query,
  place,
  select,
}: HolderProps & { readonly place: string; readonly select: (ip: string) => void }): VNode {
  const hasStates = rows.some((row) => stateOf(row) !== undefined);
  const hasPolicies = rows.some(({ policy }) => policy !== undefined);
  return (
    <section class="card">
      <h2>
        {query.at === undefined
          ? "Who has which address"
          : `Who had which address, ${timeText(query.at)}`}
        <small>
          {rows.length} of {total} shown
        </small>
      </h2>
      {total === 0 ? (
        <p class="quiet">
          {query.find === "" ? "No address is in use." : "No holder matches the search."}
        </p>
      ) : (
        <table aria-label="Holders">
          <thead>
            <tr>
              <th>Name</th>
              <th>Address</th>
              <th>Kind</th>
              {hasStates && <th>State</th>}
              {hasPolicies && <th class="wide">Policy</th>}
              <th class="wide">{place}</th>
              <th class="wide">MAC</th>
              <th class="wide">Since</th>
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <tr key={row.ip}>
                <th scope="row">
                  {row.name} <HostName {...row} />
                </th>
                <td>
                  <a class="mono" href="#details" onClick={() => select(row.ip)}>
                    {row.ip}
                  </a>
                  {row.ipv6 && <div class="mono quiet">{row.ipv6}</div>}
                </td>
                <td>{KIND_NAMES[row.kind]}</td>
                {hasStates && <td data-state={shownKind(row)}>{stateOf(row)}</td>}
                {hasPolicies && <td class="wide">{row.policy}</td>}
                <td class="wide">{row.place}</td>
                <td class="wide mono">{row.mac}</td>
                <td class="wide">{timeText(row.since)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

/** The guest chooses its host name, so the page marks it. */
const HostName = ({ name, hostname }: Holder): VNode => (
  <small>{hostname && (hostname === name ? "(host name)" : `(host name ${hostname})`)}</small>
);

export function Details({
  addresses,
  query,
  earlier = [],
}: HolderProps & { readonly earlier: readonly Holder[] | undefined }): VNode {
  const { selected, rows, total, maps } = addresses;
  const holder = query.ip === "" && query.find !== "" && total === 1 ? rows[0] : selected;
  const typed = /^(\d+\.){3}\d+$/.exec(query.find.trim())?.[0] ?? "";
  const ip = holder?.ip ?? (query.ip || typed);
  const cell = maps.map(({ first, cells }) => cells[ipv4Number(ip) - first]).find(Boolean);
  const facts = {
    Address: ip,
    IPv6: holder?.ipv6,
    Kind: KIND_NAMES[holder?.kind ?? kindOf(cell)],
    State: holder?.vmState,
    Policy: holder?.policy,
    Problem: holder?.problem,
    MAC: holder?.mac,
    On: holder?.place,
    "Host name": holder?.hostname,
    Since: timeText(holder?.since),
    Until: timeText(holder?.ended),
  };
  return (
    <section id="details" class="card details" aria-label="Details" aria-live="polite">
      <h2>{holder?.name || ip || "Details"}</h2>
      {ip === "" ? (
        <p class="quiet">Select an address in the map or the table.</p>
      ) : (
        <Facts facts={facts} />
      )}
      {earlier.length > 0 && <h3>Past leases</h3>}
      <ol>
        {earlier.map((past, index) => (
          <li key={index}>
            {past.name} {past.ip !== ip && `had ${past.ip}`}
            <p class="quiet">
              {timeText(past.since)} to {timeText(past.ended)}
            </p>
          </li>
        ))}
      </ol>
    </section>
  );
}
