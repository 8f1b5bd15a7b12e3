/** A node whose handlers can obey their signal, and its callers, in virtual time. All times are in timeouts. */
import type { Node, NodeOptions } from "../../../../src/index.js";
import { readGauges } from "../../../../src/operations/telemetry/gauges.js";
import { recorder } from "../../../app/shop.js";
import { work } from "../../../simulation/peaks/load.js";
import { World } from "../kit.js";

const TIMEOUT_MS = 1_000;

export interface Tools {
  readonly now: () => number;
  readonly random: () => number;
  readonly wait: (duration: number, signal?: AbortSignal) => Promise<void>;
  /** Holds one of ten connections, after waiting for it in order. The signal ends the wait and the query. */
  readonly query: (duration: number, signal?: AbortSignal) => Promise<void>;
}

export interface SentCall {
  /** The handler's input. */
  readonly number: number;
  readonly name: string;
  readonly at: number;
  isAnswered: boolean;
  error?: unknown;
}

interface Sending {
  readonly timeout?: number;
  readonly urgent?: boolean;
  readonly from?: Node;
}

function connections(wait: Tools["wait"]): Tools["query"] {
  const waiting = new Set<() => void>();
  let free = 10;
  const acquire = (signal?: AbortSignal) =>
    new Promise<void>((resolve, reject) => {
      waiting.add(resolve);
      signal?.addEventListener("abort", () => waiting.delete(resolve) && reject(new Error("aborted")));
    });
  function release(): void {
    const [next] = waiting;
    if (next === undefined) return void free++;
    waiting.delete(next);
    next();
  }
  return async (duration, signal) => {
    if (free > 0) free--;
    else await acquire(signal);
    try {
      signal?.throwIfAborted();
      await wait(duration, signal);
    } finally {
      release();
    }
  };
}

export async function startService(
  handlers: (tools: Tools) => NonNullable<NodeOptions["commands"]>,
  options: Pick<NodeOptions, "concurrency"> = {},
) {
  const world = new World();
  const { clock } = world;
  const { logger, warnings } = recorder();
  let beganAtMs = 0;
  const now = () => (clock.now() - beganAtMs) / TIMEOUT_MS;
  const wait: Tools["wait"] = (duration, signal) => work(clock, duration * TIMEOUT_MS, signal);
  const commands = handlers({ now, random: world.random, wait, query: connections(wait) });
  const root = world.node({ path: "shop" });
  const web = world.node({ path: "shop.web" });
  const node = world.node({ path: "shop.search", logger, commands, ...options });
  await world.up(root, web, node);
  beganAtMs = clock.now();

  const calls: SentCall[] = [];
  async function send(name: string, { timeout = 1, urgent = false, from = root }: Sending = {}): Promise<void> {
    const call: SentCall = { number: calls.length, name, at: now(), isAnswered: false };
    calls.push(call);
    try {
      await from.call("shop.search", name, call.number, { timeoutMs: timeout * TIMEOUT_MS, urgent });
      call.isAnswered = true;
    } catch (error) {
      call.error = error;
    }
  }
  const at = (time: number, action: () => unknown): void =>
    void clock.setTimeout(() => void action(), Math.round((time - now()) * TIMEOUT_MS));
  const sent = (name: string, from = 0, until = Infinity) =>
    calls.filter((call) => call.name.startsWith(name) && call.at >= from && call.at < until);
  return {
    web,
    now,
    at,
    send,
    sent,
    /** Makes `rate` calls in each timeout. */
    offer(name: string, rate: number, [from, until]: readonly [number, number], sending: Sending = {}): void {
      for (let time = from; time < until; time += 1 / rate) at(time, () => send(name, sending));
    },
    run: (duration: number) => world.run(duration * TIMEOUT_MS),
    answered: (name: string, from?: number, until?: number) =>
      sent(name, from, until).filter(({ isAnswered }) => isAnswered).length,
    lost: (name: string, from?: number, until?: number) =>
      sent(name, from, until).filter(({ isAnswered }) => !isAnswered).length,
    limit: async () => (await readGauges(node)).find(([metric]) => metric === "handlers.limit")?.[1],
    overloads: () => warnings.filter(({ event }) => event === "node.overloaded").map(({ message }) => message),
  };
}
