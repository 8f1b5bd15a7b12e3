/** Machines' states, troubles and events beside real processes of 0.8.0, over NATS. */
import { fork } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { type AnyEventObject, createMachine, enqueueActions, sendParent } from "xstate";
import { createNode, machineAt, type Node, type NodeOptions, sendToNode, type TreeRow } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/nats-server.js";
import { logbook } from "../tree/node/kit.js";
import { modulesOf } from "./releases.js";

/** Runs an action of machine-process.mjs. Resolves with its result, or with the error's code and message. */
type Ask = <Result>(action: string, ...args: readonly unknown[]) => Promise<Result>;

async function startOld(nats: string, path: string): Promise<Ask> {
  const settings = JSON.stringify({ nats, path, modules: await modulesOf("cc7d8752") });
  const child = fork(new URL("machine-process.mjs", import.meta.url), [settings], { execArgv: [] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const waiting = new Map<number, (value: never) => void>();
  child.on("message", ({ id, value }: { id: number; value: never }) => waiting.get(id)?.(value));
  await new Promise((resolve, reject) => {
    waiting.set(0, resolve);
    child.once("exit", (code) => reject(new Error(`the process of 0.8.0 has exited with ${code}`)));
  });
  return (action, ...args) =>
    new Promise((resolve) => {
      const id = waiting.size;
      waiting.set(id, resolve);
      child.send({ id, action, args });
    });
}

async function startServer(): Promise<string> {
  const server = await startNatsServer();
  onTestFinished(() => server[Symbol.asyncDispose]());
  return server.url;
}

/** Its event `relay` sends `events` in one step, to the node `to` or else to the parent. */
const relay = createMachine({
  initial: "offline",
  states: { offline: { on: { dial: "online" } }, online: {} },
  on: {
    relay: {
      actions: enqueueActions(({ event, enqueue }) => {
        const { events, to }: AnyEventObject = event;
        for (const each of events) enqueue(to === undefined ? sendParent(each) : sendToNode(to, each));
      }),
    },
  },
});

async function startNew(servers: string, path: string, options: Partial<NodeOptions> = {}): Promise<Node> {
  const transport = await connectNats({ servers, tree: "md" });
  const node = createNode({ path, transport, logger: "silent", machine: relay, ...options });
  onTestFinished(() => node.stop({ timeoutMs: 500 }).then(() => transport.close()));
  await node.start();
  await node.until("SYNCHRONIZED");
  return node;
}

function summaryOf(rows: readonly TreeRow[]): readonly string[] {
  return rows.map(({ path, state, restarts, singleton, machineState, trouble, troubledBelow }) =>
    [path, state, restarts, singleton, machineState, trouble, troubledBelow].filter(Boolean).join(" "),
  );
}

test("a parent, a child and a viewer of 0.8.0 ignore machines' states and troubles", async () => {
  const nats = await startServer();
  const root = await startNew(nats, "md");
  const oldRegion = await startOld(nats, "md.eu");
  const venue = await startNew(nats, "md.eu.venue");
  const quote = await startNew(nats, "md.eu.venue.btc");
  const oldQuote = await startOld(nats, "md.eu.venue.eth");
  root.setTrouble("no plan");
  venue.setTrouble("no stream");
  quote.setTrouble("no quote");

  // A row comes from the node's parent, so only the venue's row lacks what its node has reported.
  await expect
    .poll(async () => summaryOf(await root.tree("md")))
    .toEqual([
      "md SYNCHRONIZED offline no plan",
      "md.eu SYNCHRONIZED",
      "md.eu.venue SYNCHRONIZED",
      "md.eu.venue.btc SYNCHRONIZED offline no quote",
      "md.eu.venue.eth SYNCHRONIZED",
    ]);
  expect(summaryOf(await root.tree("md.eu.venue", { depth: 0 }))).toEqual([
    "md.eu.venue SYNCHRONIZED offline no stream 1",
  ]);

  const paths = ["md", "md.eu", "md.eu.venue", "md.eu.venue.btc", "md.eu.venue.eth"];
  for (const old of [oldRegion, oldQuote]) {
    expect(summaryOf(await old<TreeRow[]>("tree"))).toEqual(paths.map((path) => `${path} SYNCHRONIZED`));
    expect(await old("warnings")).toEqual([]);
  }
});

test.for([
  { action: "sendToNode", oldPath: "md.old", newPath: "md", to: "old" },
  { action: "sendParent", oldPath: "md", newPath: "md.new", to: undefined },
])("$action reaches a machine of 0.8.0 once and in order, also in bursts", async ({ oldPath, newPath, to }) => {
  const nats = await startServer();
  const { lines, logger } = logbook();
  const oldRoot = oldPath === "md" ? await startOld(nats, oldPath) : null;
  const node = await startNew(nats, newPath, { logger });
  const old = oldRoot ?? (await startOld(nats, oldPath));

  const sent: AnyEventObject[] = [];
  for (const size of [1, 300, 1, 2, 50]) {
    const events = Array.from({ length: size }, (_, index) => ({ type: "tick", number: sent.length + index }));
    sent.push(...events);
    await machineAt(node, newPath).send({ type: "relay", events, ...(to && { to }) });
  }
  await expect.poll(async () => (await old<unknown[]>("heard")).length).toBeGreaterThanOrEqual(sent.length);
  expect(await old("heard")).toEqual(sent);
  expect(lines.filter(({ event }) => String(event).startsWith("machine."))).toEqual([]);
});

test("machineAt().send of 0.8.0 reaches a new machine above and below it, and gets its state", async () => {
  const nats = await startServer();
  await startNew(nats, "md");
  const old = await startOld(nats, "md.eu");
  await startNew(nats, "md.eu.venue");
  expect(await old("send", "md", { type: "dial" })).toBe("online");
  expect(await old("send", "md.eu.venue", { type: "dial" })).toBe("online");
});
