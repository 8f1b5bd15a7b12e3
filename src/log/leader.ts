/** Who leads, for those who only want to know. */
import { EventStream } from "../base/event-stream.js";
import { surface } from "../base/mishaps.js";
import { abortSignal, known, withMethods } from "../base/option-checks.js";
import { assertPath } from "../tree/protocol/path.js";
import { onAbort } from "../base/shared-listeners.js";
import type { Clock } from "../base/time/clock.js";
import { realClock } from "../base/time/real-clock.js";
import { steadyClock } from "../base/time/steady-clock.js";
import type { Log } from "./log.js";
import { candidateOf, Member } from "./member.js";

/** Who leads, as far as this process has read. */
export interface Leader {
  /** `id` of the candidate. */
  readonly id: string;
  /** `number` of its term. */
  readonly term: number;
}

export interface WatchLeaderOptions {
  /** The log backend that the candidates use, such as `jetStreamLog(transport)`. */
  readonly log: Log;
  /** Ends the watch. */
  readonly signal?: AbortSignal;
  /** The source of time and timers, which tests replace with a virtual clock. @default the process's real time */
  readonly clock?: Clock;
}

/** Null for nobody. */
export function leaderOf({ place, isCaughtUp }: Pick<Member, "place" | "isCaughtUp">): Leader | null {
  if (!isCaughtUp || place.holder === "") return null;
  return { id: candidateOf(place.holder), term: place.term };
}

/**
 * Yields who leads: at once, and at each change; null for nobody. It does not stand for election itself. A leader that dies
 * is named until another one leads. What keeps the log from being read becomes a warning of the process.
 *
 * @throws InvalidOptionError, InvalidPathError
 * @example
 * ```ts
 * const log = memoryLog();
 * for await (const leader of watchLeader("billing", { log, signal: AbortSignal.timeout(1_000) })) {
 *   console.log(leader === null ? "nobody leads" : `${leader.id} leads`);
 * }
 * ```
 */
export function watchLeader(name: string, options: WatchLeaderOptions): AsyncIterableIterator<Leader | null> {
  assertPath("name", name);
  known("options", options, ["log", "signal", "clock"]);
  const { log, signal, clock = realClock } = options;
  withMethods("log", log, ["open"]);
  if (signal !== undefined) abortSignal("signal", signal);
  let latest: Leader | null | undefined;
  const stream = new EventStream<Leader | null>(() => void member.close());
  let toldOf: string | undefined;
  const look = (): void => {
    const { error } = member;
    if (error !== null && error.message !== toldOf) surface(error, "watchLeader cannot read its log");
    toldOf = error?.message;
    if (!member.isCaughtUp) return;
    const leader = leaderOf(member);
    if (latest !== undefined && latest?.term === leader?.term) return;
    latest = leader;
    stream.push(leader);
  };
  const member = new Member({ ...OBSERVER, log, name, clock: steadyClock(clock), changed: look });
  if (signal?.aborted === true) stream.end();
  else if (signal !== undefined) onAbort(signal, () => stream.end());
  return stream;
}

/** It never writes. */
const OBSERVER = { id: "", candidate: "", random: () => 0, snapshotEvery: Infinity, decisionsMax: 0 } as const;
