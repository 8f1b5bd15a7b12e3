/**
 * A machine that throws in its first step fails its node or actor, and never the process. Older versions of XState give
 * such a machine a snapshot without a state or children, so `npm test` also runs this file with the oldest one.
 */
import { describe, expect, it, vi } from "vitest";
import { type AnyStateMachine, assign, createMachine, fromCallback, spawnChild } from "xstate";
import { actorKind, liveKind } from "../../src/app.js";
import { createNode, machineAt } from "../../src/index.js";
import { testActor, testApp, testNode } from "../../src/testing/index.js";
import { quiet } from "../actors/live/kit.js";
import { sample } from "../support/sample.js";
import { stage } from "./stage.js";

const MESSAGE = "the price list is missing";

function fail(): never {
  throw new Error(MESSAGE);
}

const machineOf = (config: object): AnyStateMachine => createMachine(config as never);
const parentOf = (child: AnyStateMachine, config: object) => machineOf(config).provide({ actors: { child } });

const FAULTS = {
  context: { context: fail },
  assign: { entry: assign(fail) },
  guard: { initial: "a", states: { a: { always: { guard: fail, target: "b" } }, b: {} } },
  input: { invoke: { src: fromCallback(() => {}), input: fail } },
  output: { initial: "a", states: { a: { type: "final" } }, output: fail },
  action: { entry: fail },
};

const PLACES = {
  "the machine": (machine: AnyStateMachine) => machine,
  "an invoked child": (child: AnyStateMachine) => parentOf(child, { invoke: { src: "child" } }),
  "a spawned child": (child: AnyStateMachine) => parentOf(child, { entry: spawnChild("child") }),
};

const CASES = Object.entries(FAULTS).flatMap(([fault, config]) =>
  Object.entries(PLACES).map(([place, put]) => ({ fault, place, machine: put(machineOf(config)) })),
);

/** A durable actor runs its actions after the commit, where an error fails nothing. */
const DURABLE_CASES = CASES.filter(({ fault }) => fault !== "action");

/** So many evenly spread cases have each fault and each place. */
const SAMPLE_SIZE = 7;

const withMessage = { message: expect.stringContaining(MESSAGE) };

describe("a supervised machine", () => {
  it.for(CASES)("fails its node if the $fault of $place throws", async ({ machine }) => {
    const { world, add, logged } = stage();
    const shop = add("shop", { machine });
    await world.run(100);
    expect(logged("machine.crashed")).toMatchObject([{ err: withMessage }]);
    const view = machineAt(shop, "shop").get();
    await world.run(100);
    expect(await view).toMatchObject({ status: "error", error: MESSAGE, value: expect.anything(), tags: [] });
  });

  it("is started again by its supervisor", async () => {
    const context = vi.fn(() => ({})).mockImplementationOnce(fail);
    const machine = machineOf({ context, initial: "open", states: { open: {} } });
    const { world, add } = stage();
    const shop = add("shop", { children: [{ id: "till", machine }] });
    await world.run(5_000);
    const view = machineAt(shop, "shop.till").get();
    await world.run(100);
    expect([(await view).value, context.mock.calls.length]).toEqual(["open", 2]);
  });

  it.for(Object.entries(FAULTS))("can handle the error if the %s of its child throws", async ([, config]) => {
    const states = { trying: { invoke: { src: "child", onError: "fallback" } }, fallback: {} };
    const { world, add, logged } = stage();
    const shop = add("shop", { machine: parentOf(machineOf(config), { initial: "trying", states }) });
    await world.run(100);
    const view = machineAt(shop, "shop").get();
    await world.run(100);
    expect([(await view).value, logged("machine.crashed")]).toEqual(["fallback", []]);
  });
});

describe("under testApp", () => {
  it.for(sample(CASES, SAMPLE_SIZE))("a live actor fails if the $fault of $place throws", async ({ machine }) => {
    const error = vi.fn();
    await using app = await testApp({ name: "shop", logger: { ...quiet, error } });
    const till = await app.live.of(liveKind("till", machine)).start("a");
    expect(error.mock.calls).toMatchObject([[{ event: "live.crashed", err: withMessage }, expect.anything()]]);
    expect(await till.ended).toBe("failed");
  });

  it("a live actor is listed while it waits for its restart", async () => {
    await using app = await testApp({ name: "shop", logger: quiet });
    const tills = app.live.of(liveKind("till", machineOf(FAULTS.context), { restart: "transient" }));
    await tills.start("a");
    expect(await tills.list()).toMatchObject([{ id: "a", value: expect.anything() }]);
  });

  it.for(sample(DURABLE_CASES, SAMPLE_SIZE))(
    "a durable actor is not created if the $fault of $place throws",
    async ({ machine }) => {
      const till = actorKind("till", machine);
      await using app = await testApp({ name: "shop", logger: quiet, actors: [till] });
      await expect(app.actors.of(till).create("a")).rejects.toMatchObject({
        code: "ACTOR_STEP_FAILED",
        ...withMessage,
      });
    },
  );
});

it.for(sample(CASES, SAMPLE_SIZE))("testNode reports that the $fault of $place throws", async ({ machine }) => {
  const tested = testNode((here) => createNode({ path: "shop", machine, ...here }));
  await expect(tested).rejects.toMatchObject({ code: "NODE_TEST_FAILED", ...withMessage });
});

it.for(sample(DURABLE_CASES, SAMPLE_SIZE))(
  "testActor reports that the $fault of $place throws",
  async ({ machine }) => {
    const tested = testActor(actorKind("till", machine), { events: [] });
    await expect(tested).rejects.toMatchObject({ code: "ACTOR_TEST_FAILED", ...withMessage });
  },
);
