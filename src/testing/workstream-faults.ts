/** Makes handlers of workstreams misbehave, so that a test sees what the guardian does about it. Works in real and in virtual time. */
import { randomUUID } from "node:crypto";
import { muteAttempt } from "../workstreams/attempt.js";
import type { RunningWorkstream, WorkstreamHandler } from "../workstreams/running-workstream.js";
import { Bell } from "../workstreams/waiting.js";
import { unlessAborted } from "../base/async/abort.js";

export interface StreamFaultOptions {
  /** How many attempts have the fault; later ones are healthy. `Infinity` climbs the whole ladder. @default 1 */
  readonly attempts?: number;
}

/** The handler runs, but the stream sends no automatic heartbeat, answers no query of the guardian, and never delivers its result. */
export function silenceStream(
  handler: WorkstreamHandler,
  { attempts = 1 }: StreamFaultOptions = {},
): WorkstreamHandler {
  const blocked = blockConvergence(handler, { attempts });
  return (stream) => {
    if (stream.attempt <= attempts) muteAttempt(stream);
    return blocked(stream);
  };
}

/** The handler runs and heartbeats go on, but the stream never arrives: the others wait for it at the barrier or the next checkpoint. */
export function blockConvergence(
  handler: WorkstreamHandler,
  { attempts = 1 }: StreamFaultOptions = {},
): WorkstreamHandler {
  return async (stream) => {
    const result = await handler(stream);
    return stream.attempt > attempts ? result : unlessAborted(new Promise(() => {}), stream.signal);
  };
}

/**
 * In its first attempt each of two streams locks a file and then waits for the other's, before its handler runs. Both must run at the same
 * time in this process, on any nodes. Nothing is written to disk.
 */
export function deadlockStreams(
  one: WorkstreamHandler,
  other: WorkstreamHandler,
): readonly [WorkstreamHandler, WorkstreamHandler] {
  const [name, locked, bell] = [`deadlock-${randomUUID()}`, new Set<string>(), new Bell()];
  const entangle = async (stream: RunningWorkstream, side: number): Promise<void> => {
    if (stream.attempt > 1) return;
    const fileOf = (whose: number): string => `${name}-${encodeURIComponent(stream.group)}-${whose}`;
    await stream.lockFile(fileOf(side));
    locked.add(fileOf(side));
    bell.ring();
    while (!locked.has(fileOf(1 - side))) await unlessAborted(bell.next(), stream.signal);
    await stream.lockFile(fileOf(1 - side));
  };
  return [
    (stream) => entangle(stream, 0).then(() => one(stream)),
    (stream) => entangle(stream, 1).then(() => other(stream)),
  ];
}
