/** `machine explain` and `live explain` after a crash, on a real server. Their JSON replays the crash. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from "vitest";
import type { AnyStateMachine } from "xstate";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind, startApp } from "../../src/app.js";
import { childProcess, createNode, machineAt, type Node, pool, workerThread } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { replayCrash } from "../../src/testing/index.js";
import { eventually } from "../support/eventually.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { reusingCli } from "./run-cli.js";

const { crane }: { crane: AnyStateMachine } = await import(new URL("crash-machine.mjs", import.meta.url).href);
const runCli = reusingCli();
const CHILD = join(inject("programs"), "test/cli/crash-child.mjs");
const WAIT = { timeoutMs: PATIENCE_MS };
const STAYS_DOWN = { childIntensity: 0, cooldownMs: 600_000 };
const REVEALS = { revealPayloads: true };
const EVENTS = [{ type: "drop" }, { type: "lift", crate: 7 }];

let server: NatsServer;
let trees = 0;

beforeAll(async () => {
  server = await startNatsServer({ jetstream: true });
});
afterAll(() => server.stop());

function newTree(tree = `yard${++trees}`) {
  const add = async (path: string, options: object = {}): Promise<Node> => {
    const transport = await connectNats({ servers: server.url, tree });
    const node = createNode({ path, transport, logger: "silent", ...options });
    onTestFinished(() => node.stop().then(() => transport.close()));
    await node.start();
    return node;
  };
  const cli = (line: string) => {
    const flags = ["--root", "yard", "--timeout-ms", String(PATIENCE_MS)];
    const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: tree };
    return runCli([...line.split(" "), ...flags], { env, code: "any" });
  };
  const json = async (line: string) => {
    const { code, stdout } = await cli(`${line} --json`);
    return { code, ...JSON.parse(stdout) };
  };
  return { add, cli, json };
}

async function crash(from: Node, path: string) {
  await eventually(() => machineAt(from, path).send({ type: "knock" }));
  for (const event of EVENTS)
    await machineAt(from, path)
      .send(event)
      .catch(() => {});
}

async function expectCrash(output: { lastCrash: unknown; crash: { value: { sender: string } } }, from = "yard") {
  expect(output.lastCrash).toMatchObject({
    error: expect.stringContaining("tons"),
    event: "lift",
    state: "bare",
    context: { value: { hook: null } },
    events: expect.arrayContaining([expect.objectContaining({ event: "drop", from })]),
  });
  expect(output.crash.value.sender).toBe(from);
  await expect(replayCrash(crane, output.crash.value as never)).rejects.toThrow(/reading 'tons'/);
}

test("a child that is down fails as before, with its crash beside the error", async () => {
  const { add, cli, json } = newTree();
  const root = await add("yard", { children: [{ id: "crane", machine: crane }], supervision: STAYS_DOWN });
  await crash(root, "yard.crane");
  await eventually(() => expect(root.state).not.toBe("SYNCHRONIZED"));
  const { code, stdout, stderr } = await cli("machine explain yard.crane");
  expect(code).toBe(1);
  expect(stderr).toMatch(/^fractal-tree: ft.node.machine.detail at yard.crane: child crane/);
  expect(stdout.replaceAll(/\d{4}-[\d:. TZ-]*[\dZ]/g, "TIME").split("\n")).toEqual([
    "yard.crane is down after a crash",
    "last crash: TIME, on the event lift in the state bare",
    "error: Cannot read properties of null (reading 'tons')",
    "events up to the crash, newest first:",
    "  TIME  lift (crashed in bare)  from yard",
    "  TIME  drop -> bare  from yard",
    "  TIME  knock (ignored: no transition in state ready)  from yard",
    "  TIME  (start) -> ready",
    expect.stringContaining("set the option revealPayloads"),
    "",
  ]);
  const error = { code: "UNAVAILABLE", status: "notStarted", retryable: false };
  const output = await json("explain machine yard.crane");
  expect(output).toMatchObject({ code: 1, error, kind: "machine", facts: { lastCrash: { context: null } } });
  expect(output.facts).not.toHaveProperty("crash");
});

test.for([
  ["a child process", () => childProcess(CHILD, { data: {} })],
  ["a child process with its own connection", () => childProcess(CHILD, { data: { servers: server.url } })],
  ["a worker thread", () => workerThread(CHILD, { data: {} })],
] as const)("the crash of %s is replayed while it rests, and after its restart", async ([, starter]) => {
  const { add, json } = newTree();
  const root = await add("yard", { children: [{ id: "crane", start: starter() }], supervision: STAYS_DOWN });
  const exited = new Promise((resolve) => root.on("child.exited", resolve));
  await crash(root, "yard.crane");
  await exited;
  const down = await json("machine explain yard.crane");
  expect(down).toMatchObject({ code: 1, error: { code: "UNAVAILABLE" }, status: "error" });
  await expectCrash(down);
  await root.terminateChild("crane", WAIT);
  await root.restartChild("crane", WAIT);
  const up = await json("machine explain yard.crane");
  expect(up).toMatchObject({ code: 0, status: "active", state: "ready" });
  await expectCrash(up);
});

test("a child process whose machine crashes at its start leaves its evidence", async () => {
  const { add, json } = newTree();
  const start = childProcess(CHILD, { data: { input: "no hook" } });
  await add("yard", { children: [{ id: "crane", start }], supervision: STAYS_DOWN });
  await eventually(async () => {
    const output = await json("machine explain yard.crane");
    expect(output).toMatchObject({ code: 1, lastCrash: { event: "(start)" } });
    await expect(replayCrash(crane, output.crash.value)).rejects.toThrow(/reading 'spare'/);
  });
});

test("the crash of a root is replayed while it rests, and after its restart", async () => {
  const { add, json } = newTree();
  const root = await add("yard", {
    machine: crane,
    revealPayloads: true,
    backoff: { baseMs: 600_000, maxMs: 600_000 },
  });
  await crash(root, "yard");
  await root.until("FAILED", WAIT);
  const resting = await json("machine explain yard");
  expect(resting.status).toBe("error");
  await expectCrash(resting);
  root.recover();
  await eventually(() => machineAt(root, "yard").send({ type: "knock" }));
  const up = await json("machine explain yard");
  expect(up).toMatchObject({ code: 0, status: "active" });
  await expectCrash(up);
});

test("a live actor that has ended at its crash is replayed, also after it has started in another replica", async () => {
  const { add, cli, json } = newTree();
  const kind = liveKind("crane", crane);
  const root = await add("yard");
  const [first, second] = await Promise.all([add("yard.a", REVEALS), add("yard.b", REVEALS)]);
  liveActors(root);
  await Promise.all([first.until("SYNCHRONIZED", WAIT), second.until("SYNCHRONIZED", WAIT)]);
  const actor = await liveActors(first).of(kind).start("c1");
  for (const event of EVENTS)
    await liveActors(second)
      .of(kind)
      .send("c1", event)
      .catch(() => {});
  await actor.ended;
  const down = await json("live explain crane c1");
  const error = { code: "WRONG_STATE", message: "no replica runs the live actor crane c1" };
  expect(down).toMatchObject({ code: 1, error, replica: "yard.a" });
  await expectCrash(down, "yard.b");
  expect((await cli("live explain crane c1")).stdout).toMatch(/^crane c1 on yard.a is down after a crash\n/);
  expect(await json("live explain crane c2")).toEqual({ code: 1, error: { ...error, message: expect.any(String) } });
  await liveActors(second).of(kind).start("c1");
  const up = await json("live explain crane c1");
  expect(up).toMatchObject({ code: 0, status: "active", replica: "yard.b" });
  await expectCrash(up, "yard.b");
});

test("the crash of a pool's member is read after its restart", async () => {
  const { add, json } = newTree();
  const root = await add("yard", { children: [pool("cranes")] });
  await add("yard.cranes.m1", { machine: crane, revealPayloads: true });
  await crash(root, "yard.cranes.m1");
  await eventually(() => machineAt(root, "yard.cranes.m1").send({ type: "knock" }));
  const up = await json("machine explain yard.cranes.m1");
  expect(up).toMatchObject({ code: 0, status: "active" });
  await expectCrash(up);
});

test("a singleton's alias finds its crash while it runs nowhere, and after it has moved", async () => {
  const { json } = newTree("yard");
  const replica = async () => {
    const children = [{ id: "crane", machine: crane, singleton: true }];
    const options = { name: "yard", storage: "jetstream", nats: server.url, logger: "silent", children } as const;
    const app = await startApp({ ...options, parts: { node: { revealPayloads: true } } });
    onTestFinished(() => app.stop());
    return app.node;
  };
  const first = await replica();
  // The fourth crash begins a cooldown.
  for (let crashes = 0; crashes < 4; crashes++) await crash(first, `${first.path}.crane`);
  await eventually(async () => {
    const down = await json("machine explain yard.crane");
    expect(down).toMatchObject({ code: 1, error: { code: "WRONG_STATE" }, path: `${first.path}.crane` });
    await expectCrash(down, first.path);
  });
  const second = await replica();
  await eventually(() => machineAt(second, `${second.path}.crane`).get());
  const up = await json("machine explain yard.crane");
  expect(up).toMatchObject({ code: 0, status: "active", path: `${second.path}.crane` });
  await expectCrash(up, first.path);
});
