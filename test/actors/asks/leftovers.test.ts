/** An ask that has ended leaves nothing in memory. */
import { describe, expect, it } from "vitest";
import { assign } from "xstate";
import { openAsksOf } from "../../../src/events/open-asks.js";
import { runtimeOf } from "../../../src/node-api/runtime-of.js";
import { census } from "../../support/census.js";
import { PATIENTLY } from "../../support/patience.js";
import { machineOf } from "../three-kinds.js";
import { range } from "../cluster/kit.js";
import { type Args, fail, HOUR_MS, KINDS, receiverOf, sampledPairsOf, Scene } from "./kit.js";

/** Each is counted, so a few show a leak. */
const ASKS = 200;
const BATCH = 100;
const BURST = 50;

const OUTCOMES = [
  { outcome: "an answer", type: "echo", id: "host", timeoutMs: HOUR_MS },
  { outcome: "a refusal", type: "never", id: "host", timeoutMs: HOUR_MS },
  { outcome: "a timeout", type: "note", id: "host", timeoutMs: 50 },
  { outcome: "no receiver", type: "echo", id: "nobody", timeoutMs: 50 },
];

function knownAsks(scene: Scene, id: string): number {
  return openAsksOf(runtimeOf(scene.world.node(id)).core).takers.size;
}

it.each(
  (["node", "live"] as const).flatMap((kind) =>
    [...OUTCOMES, { outcome: "an exit", type: "note", id: "host", timeoutMs: HOUR_MS }].map((each) => ({
      kind,
      ...each,
    })),
  ),
)("the asks of a $kind that end with $outcome are collected", async ({ kind, type, id, timeoutMs }) => {
  const scene = new Scene();
  const { logic } = await scene.place(kind, "host", receiverOf([]));
  const inputs = census();
  const input = () => inputs.note({ id, event: { type }, timeoutMs });
  const ids = Array.from({ length: BATCH }, (_, n) => `q${n}`);
  const invoke = ids.map((each) => ({ id: each, src: "question", input, onError: {} }));
  const states = { idle: { on: { go: "asking" } }, asking: { invoke, on: { leave: "idle" } } };
  const asker = await scene.place(kind, "site", machineOf({ initial: "idle", states }, { question: logic }));
  for (let asked = 0; asked < ASKS; asked += BATCH)
    for (const step of ["go", "leave"]) await scene.tell(asker, { type: step });
  expect(knownAsks(scene, "site")).toBe(0);
  await expect.poll(inputs.alive, PATIENTLY).toBe(0);
});

it.each(OUTCOMES.slice(0, 3))(
  "the asks of plain code that end with $outcome are forgotten",
  async ({ type, timeoutMs }) => {
    const scene = new Scene();
    const receiver = await scene.place("node", "host", receiverOf([]));
    const site = await scene.add("site");
    const outcomes = census();
    const asked = () =>
      receiver
        .at(site)
        .ask({ type, value: {} } as never, { timeoutMs })
        .then(
          (answer) => answer as object,
          (error: object) => error,
        )
        .then((end) => void outcomes.note(end));
    for (let count = 0; count < ASKS; count += BATCH)
      await scene.settle(Promise.all(Array.from({ length: BATCH }, asked)));
    expect(knownAsks(scene, "site")).toBe(0);
    await expect.poll(outcomes.alive, PATIENTLY).toBe(0);
  },
);

describe.each(["node", "live"] as const)("a %s", (kind) => {
  it.each(["crash", "finish"])("forgets its open ask at its %s", async (type) => {
    const scene = new Scene();
    const { logic } = await scene.place("node", "host", receiverOf([]));
    const invoke = { src: logic, input: { id: "host", event: { type: "keep" }, timeoutMs: HOUR_MS } };
    const states = { open: { on: { crash: { actions: assign(fail) }, finish: "done" } }, done: { type: "final" } };
    const asker = await scene.place(kind, "site", machineOf({ invoke, initial: "open", states }));
    expect(knownAsks(scene, "site")).toBe(1);
    await scene.settle(Promise.allSettled([asker.at(asker.node).send({ type })]));
    expect(knownAsks(scene, "site")).toBe(0);
  });
});

it.each(sampledPairsOf(KINDS))("a $from gets all answers to a burst of questions for a $to", async ({ from, to }) => {
  const scene = new Scene();
  const { logic } = await scene.place(to, "host", receiverOf([]));
  const got: unknown[] = [];
  const inputOf = (n: number) => ({ id: "host", event: { type: "double", n }, timeoutMs: HOUR_MS });
  const end = { actions: ({ event }: Args) => void got.push(event["output"] ?? event["error"].message) };
  const numbers = range(BURST);
  const invoke = numbers.map((n) => ({ src: "question", input: inputOf(n), onDone: end, onError: end }));
  await scene.place(from, "site", machineOf({ invoke }, { question: logic }));
  await scene.world.until(() => got.length === BURST, { withinMs: 60_000 });
  expect([got, scene.warnings]).toEqual([numbers.map((n) => 2 * n), []]);
});
