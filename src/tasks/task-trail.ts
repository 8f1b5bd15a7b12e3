/**
 * The trail of the board, as its readers follow it.
 *
 * TT1. Each operation comes once, in order, also over a lost lease and with another host.
 */
import type { TrailEntry } from "../../machines/tasks/reading/descriptions.js";
import type { RequestOf, TaskNotice, TrailPage } from "../../machines/tasks/requests.js";
import { InvalidOptionError } from "../base/errors.js";
import { codeOf } from "../base/mishaps.js";
import { abortSignal, delay, flag, known, record } from "../base/option-checks.js";
import { onAbort } from "../base/shared-listeners.js";
import { Deadline } from "../base/async/deadline.js";
import { asLongWait } from "../base/user-context.js";
import type { HostWaitOptions } from "../coordination/client/client.js";
import type { BoardLine } from "./client/board-line.js";
import type { RemoteBoard } from "./client/task-board.js";

export interface TrailOptions {
  /** The number of the last entry that is known; `"now"` for the latest one when reading begins. @default 0, the beginning */
  readonly after?: number | "now";
  /** Only entries whose operation starts with this, such as `task.`, `worker.` or `blocker.reported`. @default all */
  readonly what?: string;
  /** Goes on with what happens from now on, until the loop ends, the signal aborts or the node ends. @default false */
  readonly isLive?: boolean;
  /** How long to wait for each answer of the root, in milliseconds. It does not bound a live wait for new entries. @default no limit */
  readonly timeoutMs?: number;
  /** Ends the loop without an error. */
  readonly signal?: AbortSignal;
}

type TrailRequest = RequestOf<"trail.read">;
type Growth = Extract<TaskNotice, { readonly type: "trail.grown" }>;

const PAGE = 500;

export class TaskTrail {
  readonly #board: RemoteBoard;
  readonly #readers = new Set<(growth: Growth) => void>();

  constructor(board: RemoteBoard) {
    this.#board = board;
  }

  grown(growth: Growth): void {
    for (const wake of this.#readers) wake(growth);
  }

  async *read<Item>(options: TrailOptions, toItem: (entry: TrailEntry) => Item): AsyncGenerator<Item, undefined> {
    for await (const { entries } of this.pages(options)) yield* entries.map(toItem);
  }

  /** Without `isLive` it ends where the trail ended when it began: a busy board would keep it going for ever. */
  async *pages(options: TrailOptions): AsyncGenerator<TrailPage, undefined> {
    const { after = 0, what = "", isLive = false, signal, timeoutMs } = options;
    const wait = timeoutMs === undefined ? {} : { timeoutMs };
    const deadline = new Deadline({ clock: this.#board.clock, timeoutMs: null, signal, timedOut: () => new Error() });
    const pageAfter = (last: number): Promise<TrailPage> =>
      deadline.race(
        this.#page({ type: "trail.read", after: last, what, limit: PAGE, isWaiting: isLive }, wait, signal),
      );
    try {
      const isKnown = isLive && after !== "now" && timeoutMs === undefined;
      const latest = isKnown ? 0 : await deadline.race(this.#latest(wait));
      const end = isLive ? Infinity : latest;
      for (let last = after === "now" ? latest : after; last < end;) {
        const page = await pageAfter(last);
        yield page;
        if (!isLive && page.entries.length === 0) return;
        last = page.last; // TT1
      }
    } catch (error) {
      if (signal?.aborted !== true && !(isLive && codeOf(error) === "NODE_ENDED")) throw error;
    } finally {
      deadline.close();
    }
  }

  async #latest(wait: HostWaitOptions): Promise<number> {
    const request = {
      type: "trail.read",
      after: Number.MAX_SAFE_INTEGER,
      what: "",
      limit: 1,
      isWaiting: false,
    } as const;
    return (await this.#ask(request, wait)).last;
  }

  #ask(request: TrailRequest, wait: HostWaitOptions): Promise<TrailPage> {
    return this.#board.within(wait, (until) => this.#board.ask<"trail.entries">(request, until));
  }

  #page(request: TrailRequest, wait: HostWaitOptions, signal: AbortSignal | undefined): Promise<TrailPage> {
    if (!request.isWaiting) return this.#ask(request, wait);
    return this.#board.withLine((line) => this.#follow(line, request, signal));
  }

  /** The next page; an empty one when it is worth asking again. */
  async #follow(line: BoardLine, request: TrailRequest, signal: AbortSignal | undefined): Promise<TrailPage> {
    const signals = signal === undefined ? [line.lease.signal] : [line.lease.signal, signal];
    const forgets = [line.lease.keep()];
    const news = new Promise<Growth | null>((resolve) => {
      const wake = (growth: Growth): void => (growth.what === request.what ? resolve(growth) : undefined);
      this.#readers.add(wake);
      forgets.push(...signals.map((each) => onAbort(each, () => resolve(null))), () => this.#readers.delete(wake));
    });
    try {
      const page = await line.propose<"trail.entries">(request);
      if (page.entries.length > 0 || signals.some(({ aborted }) => aborted)) return page;
      const growth = await asLongWait(news);
      return growth !== null && isNext(growth, page.last) ? growth : page;
    } finally {
      for (const forget of forgets) forget();
    }
  }
}

/** A notice may be that for another reader of this node, or for an earlier wait (TT1). */
function isNext({ after, entries }: Growth, last: number): boolean {
  return after <= last && entries.every(({ number }) => number > last);
}

/** @throws InvalidOptionError */
export function checkTrail(options: TrailOptions): TrailOptions {
  known("options", record("options", options), ["after", "what", "isLive", "timeoutMs", "signal"]);
  const { after = 0, what = "", isLive = false, signal } = options;
  if (after !== "now" && !(Number.isSafeInteger(after) && after >= 0))
    throw new InvalidOptionError("after", after, 'the number of an entry, or "now"');
  if (typeof what !== "string")
    throw new InvalidOptionError("what", what, 'a prefix of operation names, such as "task."');
  flag("isLive", isLive);
  if (options.timeoutMs !== undefined) delay("timeoutMs", options.timeoutMs);
  if (signal !== undefined) abortSignal("signal", signal);
  return options;
}
