/** A nested child's start awaits what an invocation opens, which the replica cannot see. */
import { EventEmitter, once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { createMachine, fromCallback, fromPromise } from "xstate";
import { actorKind, type App, type AppOptions, startApp } from "../../src/app.js";
import { currentStart } from "../../src/base/start-observer.js";
import { createNode, type NodeFactory } from "../../src/index.js";
import { recorder } from "./shop.js";

/** An application with a stored actor, whose invocation resolves `opened` at the next start. */
async function withTunnel() {
  const order: string[] = [];
  let open: (() => void) | undefined;
  const tunnel = actorKind("tunnel", createMachine({ invoke: { src: fromCallback(() => open?.()) } }));
  const { logger, warnings } = recorder();
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-nested-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const start = (options: Partial<AppOptions>): Promise<App> =>
    startApp({ name: "shop", storage: `file:${folder}`, actors: [tunnel], logger, ...options });
  const earlier = await start({});
  await earlier.actors.of(tunnel).create("warehouse");
  await earlier.stop();
  const opened = new Promise<void>((resolve) => (open = resolve)).then(() => order.push("invocation"));
  return { start, opened, order, warnings };
}

/** The start that awaits `load` is `depth` levels below the returned one. */
function nested(depth: number, load: () => Promise<unknown>, limit: { initTimeoutMs?: number } = {}): NodeFactory {
  if (depth === 0) return ({ path, transport }) => load().then(() => createNode({ path, transport }));
  const children = [{ id: "inner", start: nested(depth - 1, load, limit) }];
  return ({ path, transport }) => createNode({ path, transport, children, ...limit });
}

const STARTED = [{ state: "running", generation: 1 }];

it.each([1, 3])("starts long before its time limit, %i levels down", async (depth) => {
  const { start, opened, warnings } = await withTunnel();
  const children = [{ id: "web", start: nested(depth, () => sleep(10).then(() => opened)) }];
  await using app = await start({ children, signal: AbortSignal.timeout(10_000) });
  expect(app.node.whichChildren()).toMatchObject(STARTED);
  expect(warnings).toEqual([]);
});

it("still holds invocations back for a nested start that is only slow", async () => {
  const { start, opened, order } = await withTunnel();
  const slow = { id: "pdf", start: nested(1, () => sleep(1_500).then(() => order.push("ready"))) };
  await using _ = await start({ children: [slow, { id: "web", start: nested(1, () => opened) }] });
  expect(order).toEqual(["ready", "invocation"]);
});

it.each([
  ["the initTimeoutMs of its ancestors", { initTimeoutMs: 2_000 }, {}],
  ["the startTimeoutMs of the application", {}, { startTimeoutMs: 8_000 }],
])("is not failed by %s while it polls", async (_, limit, options) => {
  const { start, order, warnings } = await withTunnel();
  const poll = async (): Promise<void> => {
    while (order.length === 0) await sleep(10);
  };
  await using app = await start({ children: [{ id: "web", start: nested(2, poll, limit) }], ...options });
  expect(app.node.whichChildren()).toMatchObject(STARTED);
  expect(warnings).toEqual([]);
});

it.each(["at once", "after a call to an actor", "after the start"])(
  "fails no invocation that needs a nested child which awaits a shared promise, and throws %s",
  async (when) => {
    let render = (): Promise<void> => new Promise(() => {});
    const invoke = { src: fromPromise(() => render()), onDone: "sent", onError: "failed" };
    const states = { rendering: { invoke }, sent: {}, failed: {} };
    const invoice = actorKind("invoice", createMachine({ initial: "rendering", states }), { finishTimeoutMs: 0 });
    const { start, warnings } = await withTunnel();
    const earlier = await start({ actors: [invoice] });
    await earlier.actors.of(invoice).create("first");
    await earlier.stop();
    (warnings as unknown[]).length = 0;
    const events = new EventEmitter();
    let isReady = false;
    const fonts = once(events, "tried")
      .then(() => sleep(100))
      .then(() => (isReady = true));
    render = async () => {
      if (isReady) return;
      events.emit("tried");
      if (when === "after a call to an actor") currentStart()?.callsActor();
      if (when === "after the start") await once(events, "started").then(() => sleep(50));
      throw new Error("the renderer does not run");
    };
    await using app = await start({ actors: [invoice], children: [{ id: "pdf", start: nested(1, () => fonts) }] });
    events.emit("started");
    const ended = await app.actors.of(invoice).until("first", ({ value }) => value !== "rendering");
    expect(ended.value).toBe("sent");
    expect(warnings).toEqual([]);
  },
);
