/** Machines' states, troubles and events beside real processes of 0.8.0 to 0.10.0, over NATS. */
import { fork } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { type AnyEventObject, type AnyStateMachine, createMachine, enqueueActions, sendParent, setup } from "xstate";
import {
  createNode,
  machineAt,
  type MachineOptions,
  type Node,
  type NodeChildEvent,
  nodeChildren,
  type NodeOptions,
  sendToNode,
  type TreeRow,
} from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/nats-server.js";
import { logbook } from "../tree/node/kit.js";
import { modulesOf } from "./releases.js";

/** Runs an action of machine-process.mjs. Resolves with its result, or with the error's code and message. */
type Ask = <Result>(action: string, ...args: readonly unknown[]) => Promise<Result>;

const RELEASES = { "0.8.0": "cc7d8752", "0.9.0": "e6e273f1", "0.10.0": "b4eaf577" } as const;

async function startOld(nats: string, path: string, release: keyof typeof RELEASES = "0.8.0"): Promise<Ask> {
  const settings = JSON.stringify({ nats, path, modules: await modulesOf(RELEASES[release]) });
  const child = fork(new URL("machine-process.mjs", import.meta.url), [settings], { execArgv: [] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const waiting = new Map<number, (value: never) => void>();
  child.on("message", ({ id, value }: { id: number; value: never }) => waiting.get(id)?.(value));
  await new Promise((resolve, reject) => {
    waiting.set(0, resolve);
    child.once("exit", (code) => reject(new Error(`the process of ${release} has exited with ${code}`)));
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

type NewOptions = Pick<NodeOptions, "logger"> & { machine?: AnyStateMachine; machineOptions?: MachineOptions };

async function startNew(servers: string, path: string, options: NewOptions = {}): Promise<Node> {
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

test("nodeChildren tells of a child of 0.9.0 as up, and as done without its output", async () => {
  const nats = await startServer();
  const news: NodeChildEvent[] = [];
  const machine = setup({ types: { events: {} as NodeChildEvent }, actors: { nodeChildren } }).createMachine({
    invoke: { src: "nodeChildren" },
    on: { "node.child": { actions: ({ event }) => void news.push(event) } },
  });
  const { lines, logger } = logbook();
  const root = await startNew(nats, "md", { machine, logger });
  await startOld(nats, "md.old", "0.9.0");
  const up = { type: "node.child", id: "old", status: "up" };
  await expect.poll(() => news).toEqual([up]);

  expect(await machineAt(root, "md.old").send({ type: "finish" })).toMatchObject({ output: "the result" });
  await expect.poll(() => news).toEqual([up, { ...up, status: "done" }]);
  expect(lines.filter(({ event }) => String(event).startsWith("machine."))).toEqual([]);
});

test("a parent of 0.9.0 follows a new child that restarts its machine and then finishes", async () => {
  const nats = await startServer();
  const old = await startOld(nats, "md", "0.9.0");
  let runs = 0;
  const machine = createMachine({
    context: () => ({ run: ++runs }),
    initial: "working",
    states: {
      working: {
        entry: sendParent(({ context }) => ({ type: "started", run: context["run"] })),
        on: { crash: { actions: () => expect.fail("a planted crash") }, finish: "finished" },
      },
      finished: { type: "final", entry: sendParent({ type: "finished" }) },
    },
    output: "the result",
  });
  const child = await startNew(nats, "md.new", { machine, machineOptions: { reported: ({ context }) => context.run } });
  const lastState = async (): Promise<unknown> => (await old<unknown[]>("reportedStates")).at(-1);
  await expect.poll(lastState).toBe(1);
  await expect.poll(() => old("heard")).toEqual([{ type: "started", run: 1 }]);

  expect(await old("send", "md.new", { type: "crash" })).toMatch(/^MACHINE_CRASHED/);
  await expect.poll(lastState).toBe(2);
  expect(await old("send", "md.new", { type: "finish" })).toBe("finished");
  expect(await child.ended).toBe("stopped");
  expect(await old("heard")).toEqual([{ type: "started", run: 1 }, { type: "started", run: 2 }, { type: "finished" }]);
  await expect.poll(() => old("links")).toEqual([]);
  expect(await old("warnings")).toEqual([]);
});

test("a parent, a child and a watcher of 0.10.0 work with a child that has a local session", async () => {
  const nats = await startServer();
  const oldRoot = await startOld(nats, "md", "0.10.0");
  const region = await startNew(nats, "md.eu");
  await region.startChild({ id: "venue", machine: relay });
  const oldSibling = await startOld(nats, "md.eu.news", "0.10.0");
  const oldQuote = await startOld(nats, "md.eu.venue.btc", "0.10.0");
  let end: unknown = null;
  const ended = oldSibling("watch", "md.eu.venue", 8_000).then((each) => (end = each));

  expect(await oldRoot("send", "md.eu.venue", { type: "dial" })).toBe("online");
  await oldSibling("send", "md.eu.venue", { type: "relay", to: "btc", events: [{ type: "tick" }] });
  await expect.poll(() => oldQuote("heard")).toEqual([{ type: "tick" }]);
  await expect.poll(async () => summaryOf(await oldRoot("tree"))).toContain("md.eu.venue SYNCHRONIZED online");
  await oldRoot("send", "md.eu.venue.btc", { type: "finish" });

  // A later watch of a missing node shows that the first one has outlasted its silence.
  expect(await oldSibling("watch", "md.eu.nobody", 9_000)).toMatchObject({ reason: "noproc" });
  expect(end).toBeNull();
  await region.terminateChild("venue");
  expect(await ended).toMatchObject({ kind: "shutdown" });
  expect([await oldRoot("warnings"), await oldSibling("warnings")]).toEqual([[], []]);
});
