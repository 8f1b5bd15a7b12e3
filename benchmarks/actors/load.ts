/** Sends events with a fixed number in flight, each to an actor that has no other event in flight. */
import { randomUUID } from "node:crypto";
import type { Reading } from "../harness/bench.js";

export type Send = (id: string, key: string) => Promise<unknown>;

export interface Load {
  readonly inFlight: number;
  /** How long to send, unless `operations` says how many events. */
  readonly durationMs: number;
  readonly operations: number | null;
}

export interface Sent {
  readonly events: number;
  readonly ms: number;
  readonly cpuMicros: number;
}

/** Each sender has this many actors, and takes them in turn. */
const ACTORS_PER_SENDER = 4;

export function actorIds(inFlight: number): string[] {
  return Array.from({ length: inFlight * ACTORS_PER_SENDER }, (_, n) => `o-${n}`);
}

export function cpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

export async function sendEvents(send: Send, { inFlight, durationMs, operations }: Load): Promise<Sent> {
  const [startMs, startCpu] = [performance.now(), cpuMicros()];
  let events = 0;
  const goesOn = (): boolean => (operations === null ? performance.now() < startMs + durationMs : events < operations);
  const sender = async (place: number): Promise<void> => {
    for (let turn = 0; events === 0 || goesOn(); turn++) {
      events += 1;
      await send(`o-${place * ACTORS_PER_SENDER + (turn % ACTORS_PER_SENDER)}`, randomUUID());
    }
  };
  await Promise.all(Array.from({ length: inFlight }, (_, place) => sender(place)));
  return { events, ms: performance.now() - startMs, cpuMicros: cpuMicros() - startCpu };
}

export function rateOf({ inFlight }: Load, { events, ms }: Sent): Reading {
  return { case: `${inFlight} in flight, rate`, unit: "events/s", value: (1_000 * events) / ms };
}
