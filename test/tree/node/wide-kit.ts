/** A wide tree in virtual time. Its parent reads one frame after another, so frames that come together have to wait. */
import { expect } from "vitest";
import { createNode, type Node, type NodeOptions, type Transport } from "../../../src/index.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { SimulatedWorld } from "../../../src/testing/world/simulated-world.js";
import { decodeFrame } from "../../../src/tree/protocol/codec.js";
import type { Message } from "../../../src/tree/protocol/messages.js";

export const PROCESSES = 4;

export interface Carried {
  readonly subject: string;
  readonly messages: readonly Message[];
}

interface Shape {
  readonly count: number;
  /** How long the parent takes for a frame once the children have joined. */
  readonly readMs?: number;
  readonly parent?: Partial<NodeOptions>;
}

export async function wideTree({ count, readMs = 0, parent = {} }: Shape) {
  const world = new SimulatedWorld({ seed: 1, network: { minDelayMs: 1, maxDelayMs: 1 } });
  const queue = new ReadQueue(world.network.host("hub"));
  const hub = createNode({ ...placeOn(queue.host), path: "hub", transport: queue.transport, ...parent });
  const hosts = Array.from({ length: PROCESSES }, (_, number) => world.network.host(`host${number}`));
  const children = Array.from({ length: count }, (_, number): Node => {
    const host = hosts[number % PROCESSES] as SimulatedHost;
    return createNode({ ...placeOn(host), path: `hub.c${number}`, commands: { stock: () => 7 } });
  });
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    expect(await world.until(() => isSettled, { withinMs: 60_000 })).toBe(true);
    return promise;
  };
  await settle(Promise.all([hub, ...children].map((node) => node.start())));
  await world.run(1_000);
  expect(hub.children().filter(({ link }) => link === "alive")).toHaveLength(count);
  queue.begin(readMs);
  return { world, hub, children, read: queue.read, written: queue.written, settle };
}

function placeOn({ transport, clock, random }: SimulatedHost) {
  return { transport, clock, random, logger: "silent" } as const;
}

/** The messages of this kind, with their repeats. */
export function countOf(kind: Message["kind"], frames: readonly Carried[]): number {
  return frames.flatMap(({ messages }) => messages).filter((message) => message.kind === kind).length;
}

class ReadQueue {
  readonly host: SimulatedHost;
  readonly transport: Transport;
  readonly read: Carried[] = [];
  readonly written: Carried[] = [];
  #readMs: number | null = null;
  #freeAtMs = 0;

  constructor(host: SimulatedHost) {
    const { transport } = host;
    const subscribe: Transport["subscribe"] = (subject, listener) =>
      transport.subscribe(subject, (payload, on) => {
        this.#note(this.read, on, payload, "up");
        this.#inTurn(() => listener(payload, on));
      });
    const publish: Transport["publish"] = (subject, payload, options) => {
      this.#note(this.written, subject, payload, "down");
      transport.publish(subject, payload, options);
    };
    this.host = host;
    this.transport = Object.create(transport, { subscribe: { value: subscribe }, publish: { value: publish } });
  }

  /** From now on frames are recorded, and take time. */
  begin(readMs: number): void {
    this.#readMs = readMs;
  }

  #note(frames: Carried[], subject: string, payload: Uint8Array, direction: "up" | "down"): void {
    if (this.#readMs === null) return;
    const decoded = decodeFrame(payload, direction);
    if (decoded.kind === "frame") frames.push({ subject, messages: decoded.frame.messages as readonly Message[] });
  }

  #inTurn(read: () => void): void {
    if (!this.#readMs) return read();
    const nowMs = this.host.clock.now();
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + this.#readMs;
    this.host.clock.setTimeout(read, this.#freeAtMs - nowMs);
  }
}
