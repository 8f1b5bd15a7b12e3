/** The services that are overloaded. Timers set each one's capacity, so the machine's speed hardly matters. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type NodeOptions, pool } from "fractal-tree";
import { liveKind, startApp } from "fractal-tree/app";
import { connectNats } from "fractal-tree/nats";
import { createMachine } from "xstate";
import type { Service } from "./open-loop.js";

/** Where a service runs: on this NATS server, under a name that no other service uses. */
export interface Place {
  readonly servers: string;
  readonly name: string;
}

export const SLOTS = 4;
export const HANDLER_MS = 100;
export const DEADLINE_MS = 1_000;
export const CALL_LIMITS = { capacityPerSecond: (SLOTS * 1_000) / HANDLER_MS, deadlineMs: DEADLINE_MS };

type NodeSpec = Omit<NodeOptions, "transport">;

export function threeLevels(place: Place, durationMs: () => number = () => HANDLER_MS): Promise<Service> {
  const commands = { work: () => sleep(durationMs()) };
  const leaf = { path: "shop.eu.search", concurrency: SLOTS, commands };
  return startTree(place, leaf.path, { path: "shop" }, [{ path: "shop.eu" }, leaf]);
}

export function poolOfMembers(place: Place, { direct }: { readonly direct: boolean }): Promise<Service> {
  const commands = { work: () => sleep(HANDLER_MS) };
  const members = Array.from({ length: SLOTS }, (_, id) => ({ path: `shop.search.m${id}`, concurrency: 1, commands }));
  const root = { path: "shop", children: [pool("search", { direct })] };
  return startTree(place, "shop.search", { path: "shop.web" }, [root, ...members]);
}

async function startTree(place: Place, target: string, calling: NodeSpec, others: NodeSpec[]): Promise<Service> {
  const transport = await connectNats({ servers: place.servers, tree: place.name });
  const caller = createNode({ ...calling, transport, logger: "silent" });
  const nodes = [caller, ...others.map((spec) => createNode({ ...spec, transport, logger: "silent" }))];
  await Promise.all(nodes.map((node) => node.start()));
  await Promise.all(nodes.map((node) => node.until("SYNCHRONIZED")));
  await caller.call(target, "work", null, { idempotent: true });
  return {
    ...CALL_LIMITS,
    call: () => caller.call(target, "work", null, { timeoutMs: DEADLINE_MS }),
    async [Symbol.asyncDispose]() {
      await Promise.all(nodes.map((node) => node.stop({ timeoutMs: DEADLINE_MS })));
      await transport.close();
    },
  };
}

/** A live actor takes one event at a time, and here its schema needs `HANDLER_MS` for each. */
export async function hotActor({ name }: Place): Promise<Service> {
  const event = { type: "add" } as const;
  const validate = (): Promise<{ value: typeof event }> => sleep(HANDLER_MS, { value: event });
  const events = { "~standard": { version: 1, vendor: "benchmark", validate } } as const;
  const app = await startApp({ name, storage: "memory", logger: "silent" });
  const counters = app.live.of(liveKind("counter", createMachine({ on: { add: {} } }), { events }));
  await counters.start("hot");
  return {
    capacityPerSecond: 1_000 / HANDLER_MS,
    deadlineMs: DEADLINE_MS,
    call: () => counters.send("hot", event, { timeoutMs: DEADLINE_MS }),
    [Symbol.asyncDispose]: () => app.stop({ timeoutMs: DEADLINE_MS }),
  };
}

/** Each run has one step, and then a child workflow with one step and a timeout. */
export async function runsWithChild({ name }: Place): Promise<Service> {
  const stepMs = 250;
  const executors = { charge: () => sleep(stepMs), pack: () => sleep(stepMs) };
  const app = await startApp({ name, storage: "memory", logger: "silent", workflows: { runsMax: SLOTS, executors } });
  const ship = { id: "ship", dependencies: ["charge"], workflow: [{ id: "pack" }], timeoutMs: 8 * stepMs };
  return {
    capacityPerSecond: (SLOTS * 1_000) / (2 * stepMs),
    deadlineMs: null,
    call: () => app.workflows.run([{ id: "charge" }, ship]),
    [Symbol.asyncDispose]: () => app.stop({ timeoutMs: DEADLINE_MS }),
  };
}
