// The top of the page: the list of problems, a lost connection, or the request for a token.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Connection } from "./use-view.ts";
import { timeText } from "./words.ts";

export function Health({ view, state, reason }: Connection): VNode {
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
  const { problems, summary } = view;
  const worst = problems.find(({ severity }) => severity === "problem") ?? problems[0];
  const attention = problems.length === 1 ? "1 thing needs" : `${problems.length} things need`;
  return (
    <section class={`health ${worst?.severity ?? "well"}`}>
      <h1 aria-live="polite">{worst ? `${attention} your attention` : "All is well"}</h1>
      <p class="quiet">{summary}</p>
      <ol>
        {problems.map(({ what, why, next }, index) => (
          <li key={index}>
            <h2>{what}</h2>
            <p>{why}</p>
            <code>{next}</code>
          </li>
        ))}
      </ol>
    </section>
  );
}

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
