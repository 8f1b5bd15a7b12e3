/** The three `explain` commands say when an event came, from whom, and why nothing happened. */
import { connect } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { assign, createMachine, setup } from "xstate";
import { actorKind, actors, memoryActors } from "../../src/actors.js";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind, sendToActor } from "../../src/app.js";
import { createNode, machineAt, type Node, sendToNode } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { eventually } from "../support/eventually.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";
import { reusingCli } from "./run-cli.js";

const runCli = reusingCli();

const door = setup({ guards: { hasKey: () => false } }).createMachine({
  initial: "shut",
  states: { shut: { on: { open: { guard: "hasKey", target: "ajar" } } }, ajar: { on: { close: "shut" } } },
});
function jam(): never {
  return JSON.parse("jammed") as never;
}
const latch = createMachine({ on: { pull: { actions: assign(jam) }, push: { guard: jam, actions: () => {} } } });
const [gate, hatch] = [liveKind("gate", door), actorKind("hatch", door)];
const bolt = actorKind("bolt", latch, { retry: { maxAttempts: 1 } });
const visit = ["open", "close"].flatMap((type) => [
  sendToNode("inn.door", { type }),
  sendToActor(gate, "1", { type }),
  sendToActor(hatch, "1", { type }),
]);
const guest = actorKind(
  "guest",
  createMachine({
    on: { visit: { actions: visit }, force: { actions: sendToActor(bolt, "1", { type: "pull" }) } },
  } as never),
);
const napper = actorKind("napper", door, { idleMs: 1 });

let server: NatsServer;
let nodes: Node[];
let hall: Node;
let transports: { close(): Promise<void> }[];

beforeAll(async () => {
  server = await startNatsServer({ jetstream: true });
  const [first, second] = await Promise.all([1, 2].map(() => connectNats({ servers: server.url, tree: "inn" })));
  if (first === undefined || second === undefined) throw new Error("a connection is missing");
  const children = [
    { id: "door", machine: door },
    { id: "wicket", machine: door, machineOptions: { historyMax: 2 } },
    { id: "latch", machine: latch },
    { id: "catch", machine: latch },
  ];
  const root = createNode({ path: "inn", transport: first, logger: "silent", revealPayloads: true, children });
  hall = createNode({ path: "inn.hall", transport: second, logger: "silent" });
  nodes = [hall, root];
  transports = [first, second];
  await root.start();
  await hall.start();
  await actors(hall).host([hatch, bolt, guest, napper], { state: memoryActors() });
  await liveActors(hall).of(gate).start("1");
  for (const kind of [hatch, bolt, guest, napper]) await actors(hall).of(kind.name).create("1");
  await actors(hall).of("guest").send("1", { type: "visit" });
}, PATIENCE_MS);
afterAll(async () => {
  for (const node of nodes) await node.stop();
  for (const transport of transports) await transport.close();
  await server.stop();
});

async function cli(line: string): Promise<string> {
  const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: "inn" };
  return (await runCli([...line.split(" "), "--root", "inn", "--timeout-ms", String(PATIENCE_MS)], { env })).stdout;
}

test.for(["machine explain inn.door", "live explain gate 1", "actor explain hatch 1"])(
  "%s names the guard, the state and the sender",
  async (line) => {
    await eventually(async () => {
      expect(
        (await cli(line))
          .replaceAll(/\S+:\d\d\.\d{3}Z/g, "TIME")
          .split("\n")
          .slice(-4),
      ).toEqual([
        "  TIME  close (ignored: no transition in state shut)  from the actor guest/1",
        "  TIME  open (ignored: refused by the guard hasKey in state shut)  from the actor guest/1",
        "  TIME  (start) -> shut",
        "",
      ]);
    });
    const [close, open] = JSON.parse(await cli(`${line} --json`)).events;
    expect(open).toMatchObject({ isHandled: false, refusedBy: ["hasKey"], isFromMachine: true });
    expect(close).not.toHaveProperty("refusedBy");
  },
);

test("machine explain shows an ignored event that routine ones have pushed out", async () => {
  for (const type of ["open", "ping", "ping"]) await machineAt(hall, "inn.wicket").send({ type });
  expect(await cli("machine explain inn.wicket")).toMatch(
    /\nearlier ignored events.*\n.* open \(ignored: .* hasKey.*\n$/,
  );
});

test("actor explain says why a sender is missing, and still names the guard", async () => {
  await actors(hall).of(napper).send("1", { type: "open" });
  await eventually(async () => {
    expect(await cli("actor explain napper 1")).toMatch(/hasKey in state shut\)\n.*\n.*they are not stored/);
  });
});

test("a paused actor without states shows its throwing line, and handles no event", async () => {
  await actors(hall).of("guest").send("1", { type: "force" });
  await actors(hall)
    .of(bolt)
    .until("1", ({ status }) => status === "paused", { timeoutMs: PATIENCE_MS });
  const text = await cli("actor explain bolt 1");
  expect(text).toMatch(/^bolt 1 is paused, at revision 2,/);
  expect(text).toContain("handles: no event\n");
  expect(text).toMatch(/\nthrown at jam \(/);
});

test("machine explain names no line of XState for a guard that has thrown", async () => {
  await expect(machineAt(hall, "inn.catch").send({ type: "push" })).rejects.toThrow("JSON");
  await eventually(async () => expect(await cli("machine explain inn.catch")).toMatch(/valid JSON\ncontext at/));
});

test("machine explain names the throwing line", async () => {
  await expect(machineAt(hall, "inn.latch").send({ type: "pull" })).rejects.toThrow("JSON");
  await eventually(async () => {
    expect(await cli("machine explain inn.latch")).toMatch(/\nthrown at jam \(.*ignored-events\.test\.ts:\d+:\d+\)\n/);
  });
});

test("machine send says that the current state has ignored the event", async () => {
  expect(await cli("machine send inn.wicket close")).toBe("inn.wicket has ignored close, and its state is shut\n");
});

test("machine send succeeds if the process falls silent after the event", async () => {
  await using proxy = await startTcpProxy(server.port);
  const near = await connectNats({ servers: server.url, tree: "pub" });
  const far = await connectNats({ servers: `127.0.0.1:${proxy.port}`, tree: "pub" });
  onTestFinished(async () => void (await Promise.all([near.close(), far.close()])));
  let hasPoured = false;
  const pour = { actions: () => void (hasPoured = true) };
  const machine = createMachine({ initial: "serving", states: { serving: { on: { pour } } } });
  const wire = await connect({ servers: server.url });
  onTestFinished(() => wire.close());
  // The machine's answer names its state.
  const isAnswer = (data: Uint8Array): boolean => hasPoured && Buffer.from(data).includes("serving");
  wire.subscribe("ft.pub.>", { callback: (_, { data }) => void (isAnswer(data) && proxy.pause()) });
  const options = { logger: "silent", failureDetector: { deadMs: PATIENCE_MS }, shutdownTimeoutMs: 100 } as const;
  await using pub = createNode({ path: "pub", transport: near, ...options });
  await using tap = createNode({ path: "pub.tap", transport: far, machine, ...options });
  await Promise.all([pub.start(), tap.start()]);
  await tap.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: "pub" };
  const { stdout } = await runCli(["machine", "send", "pub.tap", "pour", "--root", "pub"], { env });
  proxy.resume();
  expect(stdout).toBe("pub.tap has processed pour, and its state is serving\n");
});
