/** Hostile input at a live tree through a real server: less of it than in test/tree/fuzz, and in real time. */
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { decodeFrame } from "../../src/tree/protocol/codec.js";
import { FLOODS, subjectOf } from "../tree/fuzz/floods.js";
import { BLIND, type Knowledge } from "../tree/fuzz/knowledge.js";
import { PATHS, SUBJECTS } from "../tree/fuzz/live-tree.js";
import { anyBytesShot, anyOutsiderShot, anyReplay } from "../tree/fuzz/shots.js";
import { surfaced } from "../tree/fuzz/surfaced.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { authorization, type LiveTree, observe, startTree, type Wire } from "./permissions/permission-stage.js";

const SHOTS = 1_500;
const FLOOD = 25_000;
/** What one write carries: the client keeps what it was given. */
const BURST = 500;
/** Three calls over five links, with no message sent again. */
const MESSAGES_PER_ROUND = 5;

let server: NatsServer;
let wire: Wire;
let tree: LiveTree;

beforeEach(async () => {
  const users = Object.fromEntries([...PATHS, "admin"].map((user) => [user, null]));
  server = await startNatsServer({ config: authorization(users) });
  wire = await observe(server, "admin");
  const count = (n: number): number => n + 1;
  tree = await startTree(server, [
    { path: "shop", children: [{ id: "a" }, { id: "b" }], requests: { count }, childrenMax: 50 },
    { path: "shop.a", children: [{ id: "x" }], commands: { count }, childrenMax: 50 },
    { path: "shop.b", commands: { count } },
    { path: "shop.a.x", commands: { count } },
  ]);
});
afterEach(async () => {
  await tree[Symbol.asyncDispose]();
  await wire[Symbol.asyncDispose]();
  await server.stop();
});

/** Two levels down, to the sibling, two levels up; returns how many messages carried these calls. */
async function round(): Promise<number> {
  await wire.flush();
  const before = wire.messages.length;
  const options = { timeoutMs: PATIENCE_MS };
  const calls = [
    tree.node("shop").command("a.x", "count", 1, options),
    tree.node("shop").command("b", "count", 1, options),
    tree.node("shop.a.x").request("count", 1, options),
  ];
  expect(await Promise.all(calls)).toEqual([2, 2, 2]);
  await wire.flush();
  return wire.messages
    .slice(before)
    .flatMap((message) => frameOf(message)?.messages ?? [])
    .filter(({ kind }) => kind === "command.run" || kind === "status.request").length;
}

function frameOf({ subject, data }: Wire["messages"][number]) {
  const decoded = decodeFrame(data, subject.includes(".up.") ? "up" : "down");
  return decoded.kind === "frame" ? decoded.frame : null;
}

async function expectRecovered(): Promise<void> {
  const states = (): string[] => PATHS.map((path) => tree.node(path).state);
  await expect.poll(states).toEqual(PATHS.map(() => "SYNCHRONIZED"));
  await expect.poll(round).toBe(MESSAGES_PER_ROUND);
  expect(tree.events.filter((event) => / ended|FENCED/.test(event))).toEqual([]);
}

/** In bursts, each of which the server has before the next one is made. */
async function publish(messages: Iterable<{ readonly subject: string; readonly bytes: Uint8Array }>): Promise<void> {
  const { connection } = wire;
  let sent = 0;
  for (const { subject, bytes } of messages) {
    connection.publish(subject, bytes);
    if (++sent % BURST === 0) await connection.flush();
  }
  await connection.flush();
}

function* flood() {
  for (const each of FLOODS) {
    for (let n = 0; n < FLOOD / FLOODS.length; n++) {
      const known: Knowledge = { ...BLIND, ...wire.session(each.path) };
      yield { subject: subjectOf(each, n), bytes: each.bytes(n, known) };
    }
  }
}

const SEED = Number(process.env["FUZZ_SEED"] ?? 1);

describe("through a server", () => {
  test.each([
    ["bytes", anyBytesShot],
    ["frames sent again", anyReplay],
    ["messages of one who knows no session", anyOutsiderShot],
  ])("%s end no process and no service", async (_what, shot) => {
    const errors = await surfaced(async () => {
      await round();
      const sent = wire.messages.map((each) => ({ subject: each.subject, payload: each.data, frame: frameOf(each) }));
      const range = { subjects: SUBJECTS, wire: sent };
      await publish(fc.sample(shot, { numRuns: SHOTS, seed: SEED }).map((each) => each.aim(range)));
      await expectRecovered();
    });
    expect(errors).toEqual([]);
  });

  test(`a flood of ${FLOOD} messages leaves the tree answering each call at its first attempt`, async () => {
    const errors = await surfaced(async () => {
      await publish(flood());
      await expectRecovered();
    });
    expect(errors).toEqual([]);
  });
});
