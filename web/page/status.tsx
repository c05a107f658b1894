// The top of the page: the list of problems, a lost connection, or the request for a token.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { PageProblem } from "#web/view.ts";
import type { Connection } from "./use-view.ts";
import { timeText } from "./words.ts";

/** More problems than these would push the map off the screen. */
const SHOWN = 3;

interface Selecting {
  readonly select: (ip: string) => void;
}

export function Health({
  view,
  state,
  reason,
  find,
  select,
}: Connection & Selecting & { readonly find: string }): VNode {
  if (state === "lost")
    return (
      <section class="health problem" role="alert">
        <h1>Connection lost</h1>
        <p>
          {reason} The page keeps trying. {view && `The data below is from ${timeText(view.now)}.`}
        </p>
      </section>
    );
  if (view === undefined) return <h1>Loading</h1>;
  const { problems, summary, enlarge } = view;
  const worst = problems.find(({ severity }) => severity === "problem") ?? problems[0];
  const attention = problems.length === 1 ? "1 thing needs" : `${problems.length} things need`;
  const word = find.trim().toLowerCase();
  const isFound = ({ what, why }: PageProblem): number =>
    Number(`${what} ${why}`.toLowerCase().includes(word));
  const sorted = problems.toSorted((one, other) => isFound(other) - isFound(one));
  return (
    <section class={`health ${worst?.severity ?? "well"}`}>
      <h1 aria-live="polite">{worst ? `${attention} your attention` : "All is well"}</h1>
      <p class="quiet">{summary}</p>
      {enlarge !== undefined && !problems.some(({ next }) => next === enlarge) && (
        <p class="quiet">
          To enlarge the pool: <Step text={enlarge} />
        </p>
      )}
      <Problems problems={sorted.slice(0, SHOWN)} select={select} />
      {sorted.length > SHOWN && (
        <details>
          <summary>{sorted.length - SHOWN} more</summary>
          <Problems problems={sorted.slice(SHOWN)} select={select} />
        </details>
      )}
    </section>
  );
}

function Problems({
  problems,
  select,
}: Selecting & { readonly problems: readonly PageProblem[] }): VNode {
  return (
    <ol>
      {problems.map(({ what, why, next, holder }, index) => (
        <li key={index}>
          <h2>{what}</h2>
          <p>
            <span class="quiet">Why:</span> {why}
          </p>
          <p>
            <span class="quiet">Next:</span> <Step text={next} />
          </p>
          {holder && (
            <a href="#details" onClick={() => select(holder.ip)}>
              Show {holder.name}
            </a>
          )}
        </li>
      ))}
    </ol>
  );
}

/** A step is a command or a sentence. */
const Step = ({ text }: { readonly text: string }): VNode =>
  /^(cocoon-net|kubectl|systemctl|journalctl|modprobe|ip|nft) /.test(text) ? (
    <code>{text}</code>
  ) : (
    <>{text}</>
  );

export function SignIn({
  isWrong,
  onToken,
}: {
  readonly isWrong: boolean;
  readonly onToken: (token: string) => void;
}): VNode {
  const [typed, setTyped] = useState("");
  const submit = (event: Event): void => {
    event.preventDefault();
    onToken(typed.trim());
  };
  return (
    <form class="card" onSubmit={submit}>
      <h1>Sign in</h1>
      <p>
        Enter the token from <code>--web-token-file</code>. Without that flag, <code>serve</code>{" "}
        takes its operator token.
      </p>
      <div class="controls">
        <label>
          Token{" "}
          <input
            type="password"
            required
            pattern="[ -~]+"
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
        <button>Sign in</button>
        {isWrong && <span role="alert">The server did not accept this token.</span>}
      </div>
    </form>
  );
}
