// One static host of a file, as the readers of each format return it.

export interface HostLine {
  readonly line: number;
  readonly mac?: string | undefined;
  readonly ip?: string | undefined;
  readonly name?: string | undefined;
  /** Why the line cannot be used. */
  readonly fault?: string | undefined;
  /** Parts of the line that have no effect here. */
  readonly ignored: readonly string[];
}
