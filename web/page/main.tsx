// The page: problems first, then the map, the details of one address and the table.

import { type VNode, render } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { MAX_ROWS, type Query, ROWS_STEP, type View } from "#web/view.ts";
import { AddressMaps } from "./address-map.tsx";
import { Cluster } from "./cluster.tsx";
import { Details, HolderTable } from "./holders.tsx";
import { Health, SignIn } from "./status.tsx";
import { TimeSlider } from "./time-slider.tsx";
import { searchOf, useView } from "./use-view.ts";

function queryInAddressBar(): Query {
  const {
    find = "",
    ip = "",
    node = "",
    pool = "",
    at = "",
  } = Object.fromEntries(new URLSearchParams(location.search));
  return {
    find,
    ip,
    node,
    pool,
    at: /^\d{1,15}$/.test(at) ? Number(at) : undefined,
    rows: ROWS_STEP,
  };
}

function Page(): VNode {
  const [query, setQuery] = useState(queryInAddressBar);
  const [token, setToken] = useState(sessionStorage.getItem("token") ?? "");
  const connection = useView(searchOf(query), token);
  const { view, state } = connection;
  const search = useRef<HTMLInputElement>(null);
  const change = (part: Partial<Query>): void => setQuery((last) => ({ ...last, ...part }));
  useEffect(() => sessionStorage.setItem("token", token), [token]);
  useEffect(() => {
    document.title = view === undefined ? "cocoon-net" : `${view.title} - cocoon-net`;
  }, [view?.title]);
  useEffect(() => {
    addEventListener("keydown", (event) => {
      if (event.key !== "/" || event.target instanceof HTMLInputElement) return;
      event.preventDefault();
      search.current?.focus();
    });
  }, []);
  return (
    <>
      <header>
        <strong>cocoon-net</strong>
        <span>{view?.title}</span>
        <input
          ref={search}
          type="search"
          aria-label="Find by name, address or MAC"
          placeholder="Name, address or MAC"
          maxLength={256}
          value={query.find}
          onInput={(event) => change({ find: event.currentTarget.value, ip: "" })}
        />
        <span role="status" class={`connection ${state}`}>
          {state === "lost" ? "offline" : state}
        </span>
      </header>
      <main>
        {state === "locked" ? (
          <SignIn isWrong={token !== ""} onToken={setToken} />
        ) : (
          <Health
            {...connection}
            find={query.find}
            select={(ip) => change({ ip, at: undefined })}
          />
        )}
        {view && <Content view={view} query={query} change={change} />}
      </main>
    </>
  );
}

interface ContentProps {
  readonly view: View;
  readonly query: Query;
  readonly change: (part: Partial<Query>) => void;
}

function Content({ view, query, change }: ContentProps): VNode {
  const { addresses, cluster } = view;
  const select = (ip: string): void => change({ ip });
  const longest = Math.max(
    addresses?.total ?? 0,
    cluster?.pools.total ?? 0,
    cluster?.claims?.total ?? 0,
    cluster?.nodes.length ?? 0,
  );
  const ofAddresses = addresses && (
    <>
      {addresses.maps.length > 0 && (
        <section class="card map">
          <AddressMaps addresses={addresses} query={query} select={select} />
          {cluster === undefined && (
            <TimeSlider now={view.now} at={query.at} onTime={(at) => change({ at })} />
          )}
        </section>
      )}
      <Details addresses={addresses} earlier={view.earlier} query={query} />
      <HolderTable
        addresses={addresses}
        query={query}
        place={cluster ? "Node" : "Port"}
        select={select}
      />
    </>
  );
  return (
    <>
      {view.notes.map((note) => (
        <p key={note} class="note">
          {note}
        </p>
      ))}
      {cluster ? (
        <Cluster {...cluster} query={query} change={change}>
          {ofAddresses}
        </Cluster>
      ) : (
        ofAddresses
      )}
      {query.rows < Math.min(longest, MAX_ROWS) && (
        <button onClick={() => change({ rows: Math.min(query.rows * 4, MAX_ROWS) })}>
          Show more rows
        </button>
      )}
    </>
  );
}

render(<Page />, document.body);
