/** Large inputs and results travel with their messages, within the flow window and outside the log. */
import { afterEach, expect, test, vi } from "vitest";
import { omittedFrom } from "../../machines/tasks/reading/omitted-values.js";
import { Reads } from "../../src/coordination/client/reads.js";
import { createNode, type Node } from "../../src/index.js";
import { type RunningTask, tasks } from "../../src/services.js";
import { bodyBytes, isLeadingPart, isPart } from "../../src/tree/protocol/parts.js";
import { encodePayload } from "../../src/tree/protocol/payloads/payload.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";
import { slowLink } from "../coordination/simulation/slow-link.js";
import { TaskBoard } from "../machines/tasks/kit.js";
import type { World } from "../tree/node/kit.js";

const LARGE = "x".repeat(10_000);
const echo = ({ input }: RunningTask): unknown => input;
const inputsOf = (count: number): string[] => Array.from({ length: count }, (_, n) => `${n}${LARGE}`);

afterEach(() => void vi.restoreAllMocks());

/** The sizes of the large messages on subjects with this ending, whether or not they were split. */
function largeBodies(world: World, ending = ""): number[] {
  return world.wire
    .filter(({ subject }) => subject.endsWith(ending))
    .flatMap(({ frame }) => frame?.messages ?? [])
    .filter((message) => message.kind !== "unknown")
    .filter((message) => !isLeadingPart(message))
    .map((message) => bodyBytes(message) + (isPart(message) ? message.offset : 0))
    .filter((bytes) => bytes > LARGE.length);
}

/** The tasks wait before the worker starts, so their assignments come in answers. */
async function drain(world: World, creator: Node, worker: Node, count: number, slots: number): Promise<void> {
  const inputs = inputsOf(count);
  const created = await world.settle(
    Promise.all(inputs.map((input) => tasks(creator).create({ type: "echo", input }))),
  );
  await world.settle(tasks(worker).work({ echo }, { slots }));
  expect(await world.settle(Promise.all(created.map(({ result }) => result)))).toEqual(inputs);
}

test.for(ENGINES)("$name: an idle worker, the creator and a later caller need no read", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  await world.settle(tasks(b).work({ echo }));
  const read = vi.spyOn(Reads.prototype, "ask");
  for (const input of [LARGE, "y".repeat(65_000)]) {
    const { id, result } = await world.settle(tasks(a).create({ type: "echo", input }));
    expect(await world.settle(result)).toBe(input);
    expect(await world.settle(tasks(b).result(id))).toBe(input);
  }
  expect(read).not.toHaveBeenCalled();
  await world.end(a, b);
  await world.end(shop);
});

test("a busy worker gets its next input, and the result of its own task, with an answer", async () => {
  const { world, a } = await hostedTree();
  const read = vi.spyOn(Reads.prototype, "ask");
  await drain(world, a, a, 10, 2);
  expect(read).not.toHaveBeenCalled();
});

test("a creator that runs its own task does not get the input back", async () => {
  const { world, a } = await hostedTree();
  await world.settle(tasks(a).work({ echo: () => 1 }));
  const { result } = await world.settle(tasks(a).create({ type: "echo", input: LARGE }));
  await world.settle(result);
  expect(largeBodies(world)).toHaveLength(1);
});

test("an answer has the inputs that fit into the flow window, and the worker reads the rest", async () => {
  const { world, a, b } = await hostedTree();
  await drain(world, a, b, 100, 100);
  const [first] = largeBodies(world, "down.shop.b");
  expect(first).toBeGreaterThan(60_000);
  expect(first).toBeLessThan(80_000);
});

test("tasks pass a hop whose messages are too small for the attachments", async () => {
  const { world, shop, a } = await hostedTree();
  const hop = world.node({ path: "shop.hop", process: world.process({ maxPayloadBytes: 16_384 }) });
  const worker = world.node({ path: "shop.hop.worker" });
  await world.up(shop, hop, worker);
  const handler = vi.fn(({ input }: RunningTask) => String(input).length);
  const createAll = () => Promise.all(inputsOf(5).map((input) => tasks(a).create({ type: "measure", input })));
  const inAnswer = await world.settle(createAll());
  await world.settle(tasks(worker).work({ measure: handler }, { slots: 10 }));
  const inNotice = await world.settle(createAll());
  const results = await world.settle(Promise.all([...inAnswer, ...inNotice].map(({ result }) => result)), 1_000);
  expect(new Set(results)).toEqual(new Set([10_001]));
  expect(handler).toHaveBeenCalledTimes(10);
});

test("an assignment is stored without its large input", () => {
  const board = new TaskBoard();
  board.register("a");
  board.create("1", { input: LARGE }, "a");
  const given = board.given("a");
  expect(given.map(omittedFrom)).toEqual([LARGE]);
  expect(encodePayload(given, "notice").length).toBeLessThan(500);
});

test("the answers to chained batches share one window, so a slow link stays free for renewals", async () => {
  const { world, a } = await hostedTree();
  const { clock, transport } = world.process();
  const worker = createNode({
    path: "shop.c",
    clock,
    random: world.random,
    transport: slowLink(transport, clock, 100),
  });
  await world.settle(worker.start());
  const finishers: (() => void)[] = [];
  const job = () => new Promise<void>((resolve) => finishers.push(resolve));
  await world.settle(tasks(worker).work({ job }, { slots: 20 }));
  for (const input of ["small", LARGE.repeat(3)])
    await world.settle(Promise.all(Array.from({ length: 20 }, () => tasks(a).create({ type: "job", input }))));
  await world.run(1_000);
  const before = world.wire.length;
  expect(finishers).toHaveLength(20);
  for (const finish of finishers.splice(0)) {
    finish();
    await world.run(25);
  }
  const sent = world.wire.slice(before).filter(({ subject }) => subject.endsWith("down.shop.c"));
  expect(sent.reduce((sum, { payload }) => sum + payload.length, 0)).toBeLessThan(131_072);
  await world.run(20_000);
  expect(finishers).toHaveLength(20);
});
