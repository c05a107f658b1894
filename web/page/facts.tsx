// Terms with their values. A term without a value is left out.

import type { VNode } from "preact";

export function Facts({
  facts,
}: {
  readonly facts: Readonly<Record<string, string | undefined>>;
}): VNode {
  return (
    <dl>
      {Object.entries(facts).map(
        ([term, text]) =>
          text && (
            <>
              <dt>{term}</dt>
              <dd>{text}</dd>
            </>
          ),
      )}
    </dl>
  );
}
