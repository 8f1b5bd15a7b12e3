import { useSelector } from "@xstate/react";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { expect, it, onTestFinished } from "vitest";
import {
  type AnyActorRef,
  type InspectionEvent,
  createActor,
  createMachine,
  fromObservable,
  sendTo,
  toPromise,
  waitFor,
} from "xstate";
import { coordinationMachine } from "../../../machines/node/coordination.js";
import { createNode, InvalidOptionError, memoryTransport } from "../../../src/index.js";

function nodeWith(options = {}) {
  const errors: string[] = [];
  const logger = { debug() {}, info() {}, warn() {}, error: (_: unknown, text: string) => void errors.push(text) };
  const backoff = { baseMs: 600_000, maxMs: 600_000 };
  const node = createNode({ path: "shop", transport: memoryTransport(), logger, backoff, ...options });
  onTestFinished(() => node.stop());
  const reach = (state: typeof node.state) => waitFor(node.actor, (snapshot) => snapshot.matches(state));
  return { node, errors, reach };
}

it("runs the coordination machine, and can be awaited before the start", async () => {
  const { node, reach } = nodeWith();
  const ready = reach("SYNCHRONIZED");
  expect(node.actor.getSnapshot().value).toBe("DISCONNECTED");
  node.actor.start();
  expect((await ready).machine).toBe(coordinationMachine);
  expect(node.actor).toBe(node.actor);
});

it("gives a subscriber only later snapshots, until it unsubscribes", async () => {
  const { node } = nodeWith();
  await node.start();
  const seen: string[] = [];
  const subscription = node.actor.subscribe({
    next: ({ value }) => seen.push(value),
    complete: () => seen.push("end"),
  });
  node.fail("disk");
  subscription.unsubscribe();
  await node.stop();
  expect(seen).toEqual(["FAILED"]);
});

it.for([true, false])("completes after the stop hooks, and at once later (started: %s)", async (isStarted) => {
  const { node, reach } = nodeWith();
  const seen: string[] = [];
  node.onStop("database", () => void seen.push("hook"));
  node.actor.subscribe({ complete: () => seen.push("early") });
  if (isStarted) await node.start();
  await node.stop();
  node.actor.subscribe({ complete: () => seen.push("late") });
  expect(seen).toEqual(["hook", "early", "late"]);
  expect(node.actor.getSnapshot()).toMatchObject({ status: "stopped", value: "DISCONNECTED" });
  await expect(reach("SYNCHRONIZED")).rejects.toThrow("terminated");
});

it("only logs what subscribers throw", async () => {
  const { node, errors } = nodeWith();
  const throwing = (message: string) => () => {
    throw new Error(message);
  };
  node.actor.subscribe({ next: throwing("next"), complete: throwing("complete") });
  node.actor.subscribe((() => Promise.reject(new Error("async"))) as () => void);
  node.actor.on("state.entered", throwing("on"));
  node.actor.select(({ value }) => value).subscribe(throwing("select"));
  await node.start();
  expect(node.state).toBe("SYNCHRONIZED");
  await node.stop();
  const expected = ["next", "complete", "async", "on", "select"].map(
    (text) => `a subscriber of node.actor failed: ${text}`,
  );
  expect(new Set(errors)).toEqual(new Set(expected));
});

it("fails, recovers and stops the node for the events of sendTo", async () => {
  const { node, reach } = nodeWith();
  const machine = createMachine({
    context: { node: node.actor },
    on: { "*": { actions: sendTo(node.actor, ({ event }) => event as never) } },
  });
  const operator = createActor(machine).start();
  await node.start();
  operator.send({ type: "fault.raised", reason: "disk" });
  expect(node.status.failure).toBe("disk");
  await reach("DISCONNECTED");
  operator.send({ type: "recovery.requested" });
  await reach("SYNCHRONIZED");
  operator.send({ type: "shutdown.requested" });
  expect(await node.ended).toBe("stopped");
  expect(operator.getPersistedSnapshot()).toMatchObject({ context: { node: { id: "shop" } } });
});

it.for([{ type: "uplink.lost" }, { type: "xstate.stop" }, { type: "fault.raised" }, "stop", null])(
  "rejects %j",
  async (event) => {
    const { node } = nodeWith();
    await node.start();
    expect(() => node.actor.send(event as never)).toThrow(InvalidOptionError);
    expect(node.state).toBe("SYNCHRONIZED");
  },
);

it("shows a child's loss as early as node.state does", async () => {
  const start = ({ path, transport }: never) => createNode({ path, transport });
  const { node, reach } = nodeWith({ children: [{ id: "orders", start }] });
  await node.start();
  await reach("SYNCHRONIZED");
  const ready: number[] = [];
  node.on("child.changed", () => queueMicrotask(() => ready.push(node.actor.getSnapshot().context.counts.ready)));
  await node.terminateChild("orders");
  expect(ready.at(-1)).toBe(0);
});

it("works with select, fromObservable and useSelector", async () => {
  const { node } = nodeWith();
  const states: string[] = [];
  node.actor.select(({ value }) => value).subscribe((state) => states.push(state));
  const follower = createActor(fromObservable(() => node.actor)).start();
  await node.start();
  node.recover();
  expect(renderToString(createElement(() => useSelector(node.actor, ({ value }) => value)))).toBe("SYNCHRONIZED");
  await Promise.all([toPromise(follower), node.stop()]);
  expect(states).toEqual(["SYNCHRONIZED", "DISCONNECTED"]);
});

function throwClosed(): never {
  throw new Error("the socket is closed");
}

it.for([
  ["throws", throwClosed],
  ["rejects", { next: async () => throwClosed() }],
] as const)("keeps running when an observer of its system %s", async ([, observer]) => {
  const { node, errors, reach } = nodeWith();
  node.actor.system.inspect(observer);
  await node.start();
  const failed = reach("FAILED");
  node.fail("the disk is full");
  await failed;
  expect(errors.join()).toContain("the socket is closed");
});

it.for(["system", "option"])("guards the actor in the inspection events of the %s", async (source) => {
  const actors: AnyActorRef[] = [];
  const inspect = (event: InspectionEvent): void => void actors.push(event.actorRef as AnyActorRef);
  const { node, errors } = nodeWith(source === "option" ? { inspect } : {});
  if (source === "system") node.actor.system.inspect(inspect);
  await node.start();
  const actor = actors[0] as AnyActorRef;
  actor.subscribe(throwClosed);
  actor.on("*", throwClosed);
  actor.system.inspect(throwClosed);
  expect(() => actor.send({ type: "uplink.lost" })).toThrow(InvalidOptionError);
  actor.stop();
  expect(await node.ended).toBe("stopped");
  expect(errors.join()).toContain("the socket is closed");
});

/** Overwrites every string and number in plain data. */
function overwrite(value: unknown): void {
  if (typeof value !== "object" || value?.constructor !== Object) return;
  for (const [key, field] of Object.entries(value)) {
    if (typeof field === "string" || typeof field === "number") Reflect.set(value, key, 99);
    else overwrite(field);
  }
}

it("lets no change to a snapshot or an event reach this node or another", async () => {
  const before = structuredClone(nodeWith().node.actor.getSnapshot().context);
  const { node } = nodeWith({ inspect: overwrite });
  overwrite(node.actor.getSnapshot());
  overwrite(node.actor.getPersistedSnapshot());
  node.actor.subscribe(overwrite);
  node.actor.on("state.entered", overwrite);
  node.actor.system.inspect(overwrite);
  await node.start();
  expect(node.state).toBe("SYNCHRONIZED");
  expect(nodeWith().node.actor.getSnapshot().context).toEqual(before);
});

it("keeps the identity of a snapshot, and of its unchanged parts", async () => {
  const { node } = nodeWith();
  const first = node.actor.getSnapshot();
  expect(node.actor.getSnapshot()).toBe(first);
  await node.start();
  expect(node.actor.getSnapshot().context.thresholds).toBe(first.context.thresholds);
});
