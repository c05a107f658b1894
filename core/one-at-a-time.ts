// Runs each piece of work after the previous one has ended, whether or not that failed.

export type Exclusively = <Result>(work: () => Promise<Result>) => Promise<Result>;

export function oneAtATime(): Exclusively {
  let running: Promise<unknown> = Promise.resolve();
  return (work) => {
    const result = running.then(work);
    running = Promise.allSettled([result]);
    return result;
  };
}
