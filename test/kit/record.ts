// A run's record as text that two runs share: sorted keys, no times, no random IDs, and no immediate repeats.

const VARYING = /\d{4}-\d\d-\d\dT[\d:.]+Z|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g;

const sorted = (_key: string, value: unknown): unknown =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
    : value;

const lineOf = (value: unknown): string =>
  (typeof value === "string" ? value : JSON.stringify(value, sorted)).replaceAll(VARYING, "*");

export const recordText = (sections: Readonly<Record<string, readonly unknown[]>>): string =>
  Object.entries(sections)
    .map(([title, values]) => {
      const lines = values.map(lineOf).filter((line, at, all) => line !== all[at - 1]);
      return [`# ${title}`, ...lines, ""].join("\n");
    })
    .join("\n");
