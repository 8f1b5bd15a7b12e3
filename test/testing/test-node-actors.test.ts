/** `testNode` with `actors`: real durable and live kinds beside the tree. */
import assert from "node:assert/strict";
import { describe, expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { z } from "zod";
import { actorKind, enqueueTask, liveKind, operation, sendToActor, task } from "../../src/app.js";
import { sendToNode } from "../../src/index.js";
import { testNode } from "../../src/testing/index.js";
import { failureOf, RACES, tree } from "./generated-kit.js";

type Views = Record<string, { value: unknown; context: { punches: number } } | undefined>;

const events = [{ type: "enter" }];

function cardMachine({ countsOnce = false } = {}) {
  const punch = assign(({ context }) => ({ punches: countsOnce ? 1 : context["punches"] + 1 }));
  return createMachine({
    context: { punches: 0 },
    on: { punch: { actions: [punch, sendToNode("top", { type: "punched" })] } },
  } as never);
}

function turnstile({ repeats = true, create = undefined as object | undefined } = {}) {
  const entry = sendToActor("card", "c-1", { type: "punch" }, create && { create });
  const after = repeats ? { 2_000: { target: "asking", reenter: true } } : {};
  const states = { idle: { on: { enter: "asking" } }, asking: { entry, after, on: { punched: "open" } }, open: {} };
  return tree({ machine: createMachine({ initial: "idle", states } as never) });
}

const check = (_node: unknown, { views }: { views: object }) =>
  assert.ok(((views as Views)["card/c-1"]?.context.punches ?? 0) <= 1, "punched twice");
const eventually = (_node: unknown, { view }: { view: { value: unknown } }) => view.value !== "asking";

describe.each([
  ["durable", (machine: never, options?: object) => actorKind("card", machine, options)],
  ["live", (machine: never, options?: object) => liveKind("card", machine, options)],
])("a %s actor", (_sort, kindOf) => {
  const beside = (options = {}) => [{ kind: kindOf(cardMachine(options) as never), id: "c-1" }];

  it("counts a repeated event twice, on a path that replays", async () => {
    const options = { ...RACES, events, check, actors: beside() };
    const failure = await failureOf(testNode(turnstile(), options));
    expect(failure).toMatch(/card\/c-1 gets punch from top.*\[late\].*punched twice/s);
    expect(await failureOf(testNode(turnstile(), { ...options, replay: failure }))).toBe(failure);
  });

  it("passes once it recognizes the repetition", async () => {
    const report = await testNode(turnstile(), { ...RACES, events, check, actors: beside({ countsOnce: true }) });
    expect(report.unreached).toEqual([]);
  });

  it("loses its answer when its host crashes", async () => {
    const test = testNode(turnstile({ repeats: false }), { ...RACES, events, eventually, actors: beside() });
    expect(await failureOf(test)).toMatch(/the host of card\/c-1 crashes.*waits for ever/s);
  });

  it("fails the test if its schema rejects an event", async () => {
    const kind = kindOf(cardMachine() as never, { events: z.object({ type: z.literal("other") }) });
    const test = testNode(turnstile(), { subtree: true, events, actors: [{ kind, id: "c-1" }] });
    expect(await failureOf(test)).toContain("card/c-1 rejects an event");
  });
});

describe("enqueueTask", () => {
  const receipt = task("receipt", operation({ input: z.number(), output: z.void() }));
  const card = (input: unknown) =>
    createMachine({
      on: { punch: { actions: [enqueueTask(receipt, input as number), sendToNode("top", { type: "punched" })] } },
    });
  const run = (kind: object, more = {}) =>
    testNode(turnstile(), {
      ...RACES,
      maxSteps: 30,
      events,
      eventually,
      actors: [{ kind, id: "c-1" }],
      ...more,
    } as never);

  it("works in a durable actor, also in the model", async () => {
    const report = await run(actorKind("card", card(1)), { outside: {} });
    expect(report).toMatchObject({ unreached: [], model: { gaps: [] } });
  });

  it("fails the test if the task's schema rejects the input", async () => {
    expect(await failureOf(run(actorKind("card", card("one"))))).toMatch(/card\/c-1 crashed: .*the task receipt/);
  });

  it("still crashes a live actor", async () => {
    expect(await failureOf(run(liveKind("card", card(1))))).toContain(
      "enqueueTask works only as an action of a durable",
    );
  });
});

it("creates a durable actor of a bare kind only for an event with create", async () => {
  const actors = [actorKind("card", cardMachine({ countsOnce: true }))];
  const options = { subtree: true, events, actors, maxSteps: 50 };
  expect((await testNode(turnstile({ create: {} }), options)).unreached).toEqual([]);
  const report = { unreached: ["open"], unknownTargets: ["card/c-1"] };
  await expect(testNode(turnstile(), options)).rejects.toMatchObject({ report });
});

it.each([
  [{ actors: [actorKind("card", cardMachine())] }, "subtree must be true in a test with actors"],
  [{ subtree: true, actors: [{ kind: "card", id: "c-1" }] }, "actors[0] must be a kind of actor"],
  [{ subtree: true, actors: [{ kind: actorKind("card", cardMachine()) }] }, "actors[0].id must be"],
])("rejects wrong options: %#", async (options, message) => {
  expect(await failureOf(testNode(turnstile(), options as never))).toContain(message);
});
