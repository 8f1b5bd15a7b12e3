/**
 * The trail of the board, as its readers follow it.
 *
 * TT1. Each operation comes once, in order, also over a lost lease and with another host.
 */
import type { RequestOf, TaskAnswer, TrailEntry } from "../../../machines/tasks/requests.js";
import { InvalidOptionError } from "../../errors.js";
import { codeOf } from "../../mishaps.js";
import { abortSignal, flag, known } from "../../option-checks.js";
import { onAbort } from "../../shared-listeners.js";
import type { ServiceClient } from "../client/client.js";
import { Patience } from "../client/patience.js";
import { askBoard, proposeTask } from "./task-board.js";

export interface TrailOptions {
  /** The number of the last entry that is known. @default 0, the beginning */
  readonly after?: number;
  /** How the operations begin: `task.`, `worker.`, `blocker.reported`. @default all */
  readonly what?: string;
  /** Goes on with what happens from now on, until the loop ends, the signal aborts or the node ends. @default false */
  readonly isLive?: boolean;
  readonly signal?: AbortSignal;
}

type TrailRequest = RequestOf<"trail.read">;
type TrailPage = Extract<TaskAnswer, { readonly type: "trail.entries" }>;

const PAGE = 500;

export class TaskTrail {
  readonly #client: ServiceClient;
  readonly #readers = new Set<() => void>();

  constructor(client: ServiceClient) {
    this.#client = client;
  }

  /** There is more. */
  grown(): void {
    for (const wake of this.#readers) wake();
  }

  async *read({ after = 0, what = "", isLive = false, signal }: TrailOptions): AsyncGenerator<TrailEntry, undefined> {
    const { clock } = this.#client.node;
    const patience = new Patience({ clock, timeoutMs: null, signal, timedOut: () => new Error() });
    const ask = (request: TrailRequest): Promise<TrailPage> =>
      request.isWaiting ? this.#follow(request, signal) : askBoard<"trail.entries">(this.#client, request);
    let last = after;
    try {
      for (;;) {
        const page = await patience.for(ask({ type: "trail.read", after: last, what, limit: PAGE, isWaiting: isLive }));
        yield* page.entries;
        if (page.last === last && !isLive) return;
        last = page.last; // TT1
      }
    } catch (error) {
      if (signal?.aborted !== true && codeOf(error) !== "NODE_ENDED") throw error;
    } finally {
      patience.close();
    }
  }

  /** The next page; an empty one when it is worth asking again. */
  async #follow(request: TrailRequest, signal: AbortSignal | undefined): Promise<TrailPage> {
    const lease = await this.#client.lease();
    const forgets: (() => void)[] = [lease.keep()];
    const news = new Promise<void>((resolve) => {
      this.#readers.add(resolve);
      forgets.push(onAbort(lease.signal, resolve), () => this.#readers.delete(resolve));
      if (signal !== undefined) forgets.push(onAbort(signal, resolve));
    });
    try {
      const page = await proposeTask<"trail.entries">(lease, request);
      if (page.last === request.after && !lease.signal.aborted && signal?.aborted !== true) await news;
      return page;
    } catch (error) {
      if (codeOf(error) !== "LEASE_LOST") throw error;
      return { type: "trail.entries", entries: [], last: request.after };
    } finally {
      for (const forget of forgets) forget();
    }
  }
}

/** @throws InvalidOptionError */
export function checkTrail(options: TrailOptions): TrailOptions {
  known("options", options, ["after", "what", "isLive", "signal"]);
  const { after = 0, what = "", isLive = false, signal } = options;
  if (!Number.isSafeInteger(after) || after < 0) throw new InvalidOptionError("after", after, "the number of an entry");
  if (typeof what !== "string") throw new InvalidOptionError("what", what, "how operations begin, as `task.`");
  flag("isLive", isLive);
  if (signal !== undefined) abortSignal("signal", signal);
  return options;
}
