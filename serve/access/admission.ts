// Whether there is room for one more request. One user, or one project, must not be able to take all of it.

import { SECOND } from "#core/time.ts";
import type { Caller } from "./caller.ts";
import { WRITES_PER_SECOND, MAX_REQUESTS, MAX_WATCHES, SHARE_OF_ONE } from "./limits.ts";

/** What a request is about; both are of closed sets, so that nobody can make up labels of metrics. */
export interface Asked {
  readonly verb: string;
  readonly kind: string;
}

/** What came in goes out by `leave`, once. A refusal says what there is too much of. */
export type Admitted = { readonly leave: () => void } | { readonly refused: string };

export class Admission {
  readonly #requests = new Places("requests", MAX_REQUESTS);
  readonly #watches = new Places("watches", MAX_WATCHES);
  readonly #clock: () => number;
  /** When each project will have used up what it wrote: in the future, while it is ahead of its rate. */
  readonly #spent = new Map<string, number>();

  /** `clock` never goes back; in milliseconds. */
  constructor(clock: () => number) {
    this.#clock = clock;
  }

  enter({ user, role, project }: Caller, { verb }: Asked): Admitted {
    // Who is of a project may have any number of names.
    const holder = role === "tenant" ? `project ${project}` : user;
    if (verb === "watch") return this.#watches.enter(holder);
    if (role === "tenant" && writing.has(verb) && !this.#mayWrite(holder))
      return {
        refused: `${holder} writes more than ${WRITES_PER_SECOND} objects a second, which is the limit`,
      };
    return this.#requests.enter(holder);
  }

  get counts(): { readonly requests: number; readonly watches: number } {
    return { requests: this.#requests.taken, watches: this.#watches.taken };
  }

  #mayWrite(project: string): boolean {
    const now = this.#clock();
    const spent = Math.max(this.#spent.get(project) ?? 0, now);
    if (spent - now >= SECOND) return false;
    // In the order of their last writes: those at the front have long caught up.
    this.#spent.delete(project);
    this.#spent.set(project, spent + SECOND / WRITES_PER_SECOND);
    for (const [name, until] of this.#spent) {
      if (until > now) break;
      this.#spent.delete(name);
    }
    return true;
  }
}

/** A patch may make an object too. Nobody can delete more than was made. */
const writing = new Set(["create", "update", "patch"]);

/** So many at a time, of which one holder gets a share. */
class Places {
  readonly #what: string;
  readonly #most: number;
  readonly #takenBy = new Map<string, number>();
  taken = 0;

  constructor(what: string, most: number) {
    this.#what = what;
    this.#most = most;
  }

  enter(holder: string): Admitted {
    const own = this.#takenBy.get(holder) ?? 0;
    if (own >= this.#most * SHARE_OF_ONE)
      return {
        refused: `${holder} has ${own} ${this.#what}, which is the limit for one user or project`,
      };
    if (this.taken >= this.#most)
      return { refused: `there are ${this.taken} ${this.#what}, which is the server's limit` };
    this.taken += 1;
    this.#takenBy.set(holder, own + 1);
    return { leave: () => this.#leave(holder) };
  }

  #leave(holder: string): void {
    this.taken -= 1;
    const left = (this.#takenBy.get(holder) ?? 1) - 1;
    if (left === 0) this.#takenBy.delete(holder);
    else this.#takenBy.set(holder, left);
  }
}
