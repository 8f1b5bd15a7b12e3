/** A service in virtual time, under load that does not wait for answers. All times are in timeouts. */
import { sleep } from "../../../../src/base/async/sleep.js";
import { createNode, memoryTransport, type NodeOptions } from "../../../../src/index.js";
import { seededRandom, SimulatedClock } from "../../../../src/testing/index.js";
import { recorder } from "../../../app/shop.js";

const TIMEOUT_MS = 1_000;

export interface Tools {
  readonly at: number;
  readonly random: () => number;
  readonly wait: (duration: number) => Promise<void>;
  /** Holds one of the connections for that time, after waiting for it in order. */
  readonly query: (durationAt: (at: number) => number) => Promise<void>;
}

export interface Workload {
  readonly length: number;
  readonly connections?: number;
  /** Calls in a timeout. */
  readonly rate: (at: number) => number;
  readonly handler: (tools: Tools) => Promise<unknown>;
  /** Whether a second operation, which answers at once, is called twice in each timeout. */
  readonly hasQuickCalls?: boolean;
}

export function connectionPool(clock: SimulatedClock, size: number): (lengthMs: () => number) => Promise<void> {
  const waiting: (() => void)[] = [];
  let free = size;
  return async (lengthMs) => {
    if (free > 0) free--;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    await sleep(clock, lengthMs());
    const next = waiting.shift();
    if (next === undefined) free++;
    else next();
  };
}

export async function serve(workload: Workload, options: Partial<NodeOptions> = {}) {
  const { length, connections = 0, rate, handler, hasQuickCalls = false } = workload;
  const clock = new SimulatedClock();
  const { logger, warnings } = recorder();
  const hold = connectionPool(clock, connections);
  const wait = (duration: number) => sleep(clock, duration * TIMEOUT_MS);
  const now = () => clock.now() / TIMEOUT_MS - 1;
  const query: Tools["query"] = (durationAt) => hold(() => durationAt(now()) * TIMEOUT_MS);
  const counts = { sent: 0, started: 0, quick: 0, quickAnswered: 0 };
  const commands = {
    // Each call has its own dice, so that two runs give it the same duration.
    serve: (number: number) => {
      counts.started++;
      const random = seededRandom(number);
      random();
      return handler({ at: now(), random, wait, query });
    },
    status: () => "ok",
  };
  const node = createNode({ path: "api", transport: memoryTransport({ clock }), clock, logger, commands, ...options });
  void node.start();
  await clock.advance(TIMEOUT_MS);
  const answeredAt: number[] = [];
  const call = (name: string, then: () => unknown) => () =>
    void node.call("api", name, counts.sent++, { timeoutMs: TIMEOUT_MS }).then(then, () => {});
  for (let at = 0; at < length; at += 1 / rate(at)) {
    const sentAt = at;
    clock.setTimeout(
      call("serve", () => answeredAt.push(sentAt)),
      at * TIMEOUT_MS,
    );
  }
  for (; counts.quick < (hasQuickCalls ? 2 * length : 0); counts.quick++) {
    clock.setTimeout(
      call("status", () => counts.quickAnswered++),
      (counts.quick / 2) * TIMEOUT_MS,
    );
  }
  const answers = (from = 0, until = length) => answeredAt.filter((at) => at >= from && at < until).length;
  const run = (duration: number) => clock.advance(duration * TIMEOUT_MS);
  return { node, counts, warnings, answers, run };
}

export async function serveAll(workload: Workload, options: Partial<NodeOptions> = {}) {
  const service = await serve(workload, options);
  await service.run(workload.length + 2);
  return service;
}
