/** A nested child's start awaits what an invocation opens, which the replica cannot see. */
import { EventEmitter, once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { createMachine, fromCallback } from "xstate";
import { actorKind, type App, type AppOptions, startApp } from "../../../src/app.js";
import { createNode, type NodeFactory } from "../../../src/index.js";
import { recorder } from "../shop.js";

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
  return { start, tunnel, opened, order, warnings };
}

/** The start that awaits `load` is `depth` levels below the returned one. */
function nested(depth: number, load: () => Promise<unknown>, limit: { initTimeoutMs?: number } = {}): NodeFactory {
  if (depth === 0) return ({ path, transport }) => load().then(() => createNode({ path, transport }));
  const children = [{ id: "inner", start: nested(depth - 1, load, limit) }];
  return ({ path, transport }) => createNode({ path, transport, children, ...limit });
}

const STARTED = [{ state: "running", generation: 1 }];

it("starts at once and without a warning if it calls the actor first, as the warning advises", async () => {
  const { start, tunnel, opened, warnings } = await withTunnel();
  const load = async (app: App): Promise<void> => {
    await app.actors.of(tunnel).get("warehouse");
    await opened;
  };
  await using app = await start({ children: (own) => [{ id: "web", start: nested(3, () => load(own)) }] });
  expect(app.node.whichChildren()).toMatchObject(STARTED);
  expect(warnings).toEqual([]);
});

it("holds invocations back while it awaits I/O that other code has opened", async () => {
  const { start, opened, order, warnings } = await withTunnel();
  const connection = new EventEmitter();
  const answer = once(connection, "query").then(() => sleep(2_000));
  const load = async (): Promise<void> => {
    connection.emit("query");
    await answer;
    order.push("ready");
  };
  await using _ = await start({ children: [{ id: "risk", start: nested(1, load) }] });
  await opened;
  expect(order).toEqual(["ready", "invocation"]);
  expect(warnings).toEqual([]);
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
  expect(warnings).toMatchObject([{ event: "app.startOverdue", message: expect.stringContaining("call that actor") }]);
});
