/**
 * The model of `testNode` states the runtime's rules a second time, and its mistakes would lose bugs in silence. So this
 * test takes the same random steps in the model and on real nodes. `MODEL_SEEDS=300` tries more trees.
 */
import { describe, expect, it, vi } from "vitest";
import { createMachine, sendTo } from "xstate";
import { createNode, type Node, sendToNode } from "../../src/index.js";
import { type Here, testNode } from "../../src/testing/index.js";
import { Explorer } from "../../src/testing/machine-nodes/explorer.js";
import type { MachineRun } from "../../src/testing/machine-nodes/runs/machine-run.js";
import { Calls } from "../../src/testing/machine-nodes/model/calls.js";
import { Model, viewsOf } from "../../src/testing/machine-nodes/model/model.js";
import type { Move } from "../../src/testing/machine-nodes/model/moves.js";
import { type RealStart, startWithRaces } from "../../src/testing/machine-nodes/model/real-start.js";
import { type Call, ModelGap, type ModelState } from "../../src/testing/machine-nodes/model/state.js";
import { ModelTree } from "../../src/testing/machine-nodes/model/tree.js";
import { resolveSettings } from "../../src/testing/machine-nodes/options.js";
import { DEVIATIONS_MAX, PASS, RESTART } from "../../src/testing/machine-nodes/races/race-steps.js";
import { WAIT } from "../../src/testing/machine-nodes/runs/run-step.js";
import { seededRandom } from "../../src/testing/world/prng.js";
import { sized } from "../support/sample.js";
import { DIFFERING, IMITATED, REPEATED_SYSTEM_ID, treeWith } from "./actor-members.js";
import { randomTree } from "./random-trees.js";

const SEED_COUNT = Number(process.env["MODEL_SEEDS"] ?? sized({ sample: 8, whole: 40 }));
const SEEDS = Array.from({ length: SEED_COUNT }, (_, index) => index + 1);
/** Each planted mistake shows in one of these trees. */
const REVEALING_SEEDS = sized({ sample: [2, 4, 40], whole: SEEDS });
const STEPS = 25;
/** Random machines may double their events in each step. */
const BATCH_MAX = 8;

interface Tested {
  readonly create: (here: Here) => Node;
  readonly options: object;
}

const byText = (one: string, other: string) => one.localeCompare(other);
const typesOf = (events: readonly { type: string }[]) => events.map(({ type }) => type).join();

/** The model uses an ask's id again. */
function withoutAskIds(views: object): object {
  const plain = (view: { context: { kept?: string } }) =>
    view.context.kept === undefined
      ? view
      : { ...view, context: { ...view.context, kept: view.context.kept.replace(/\d+/, "") } };
  return Object.fromEntries(Object.entries(views).map(([path, view]) => [path, plain(view)]));
}

function pictureOfModel(state: ModelState, moves: readonly Move[]) {
  const calls = state.calls.map(({ from, to, events, behind, isLate }) => {
    const queued = [...events, ...behind].map(({ event }) => event);
    return `${from} → ${to}: ${events.length} of ${typesOf(queued)}${isLate ? " late" : ""}`;
  });
  const steps = moves.map(({ id }) => id());
  return { views: withoutAskIds(viewsOf(state)), calls: calls.toSorted(byText), steps: steps.toSorted(byText) };
}

function pictureOfNodes({ machines, races, steps }: MachineRun, isCompared: (id: string) => boolean) {
  const calls = races.travelling.map(
    ({ from, call, isLate }) =>
      `${from.path} → ${call.to}: ${call.events.length} of ${typesOf(call.queued())}${isLate ? " late" : ""}`,
  );
  const ids = steps.map(({ id, looseId = id }) => looseId).filter(isCompared);
  return { views: withoutAskIds(machines.views), calls: calls.toSorted(byText), steps: ids.toSorted(byText) };
}

/** Null at a gap that the model knows of. */
function stepOrNull(model: Model, state: ModelState, move: Move): ModelState | null {
  try {
    return model.take(state, move).state;
  } catch (error) {
    if (error instanceof ModelGap) return null;
    throw error;
  }
}

/**
 * Whether the step meets a simplification that `model/tree.ts` names. A real end takes time, which stands still in an
 * unsettled tree. Events for an ended node are tried again. The delays of two restarts decide their order.
 */
function isSimplified(before: ModelState, id: string, after: ModelState, { races }: MachineRun): boolean {
  const nodes = Object.entries(before.members).filter(([, { plan }]) => plan.actor === undefined);
  const crashed = nodes.filter(([, { snapshot }]) => snapshot === null);
  if (id === RESTART) return crashed.length > 1;
  // Each start and each end gives a member a new list of observers. A crash also ends a child that is no longer listed.
  const hasEnd = id.includes("crashes")
    ? nodes.some(([path, { isUnlisted }]) => isUnlisted === true && !(path in after.members))
    : nodes.some(([path, { observers }]) => after.members[path]?.observers !== observers);
  const isListedLate = (to: string) =>
    !(to in before.members) &&
    after.members[to]?.plan.actor === undefined &&
    to in after.members &&
    before.calls.some((call) => call.to === to);
  const isSettled = after.calls.length === 0 && before.downSinceMs === null && races.isSettled;
  return (
    (hasEnd && !isSettled) ||
    after.calls.some(({ to }) => after.members[to]?.snapshot?.status === "done" || isListedLate(to))
  );
}

/** Real calls that one step has opened are in the order of their hops. */
function withOrderOf({ races }: MachineRun, state: ModelState): ModelState {
  const placeOf = ({ from, to }: Call) =>
    races.travelling.findIndex((real) => real.from.path === from && real.call.to === to);
  return { ...state, calls: state.calls.toSorted((one, other) => placeOf(one) - placeOf(other)) };
}

/** Returns the number of steps that it has compared. */
async function walkTogether(seed: number, { create, options }: Tested = randomTree(seed)): Promise<number> {
  const settings = resolveSettings(options as never);
  const explorer = new Explorer(create, settings);
  const random = seededRandom(seed);
  let model!: Model;
  let stepCount = 0;
  let start: RealStart | undefined;
  await explorer.probe(async (run) => void (start = await startWithRaces(run)));
  await explorer.probe(async (run) => void (model = new Model(run, settings, start)));
  const failure = await explorer.probe(async (run) => {
    let { state } = model.take(model.origin, model.movesFrom(model.origin)[0] as Move);
    await startWithRaces(run);
    state = withOrderOf(run, state);
    let deviations = 0;
    let hasCrashed = false;
    for (let count = 0; count < STEPS && state.calls.every(({ events }) => events.length <= BATCH_MAX); count++) {
      // A real restart takes a random delay, so the dates differ after a crash.
      const isCompared = (id: string) => !hasCrashed || (id !== WAIT && id !== PASS);
      const moves = model.movesFrom(state).filter(({ id }) => isCompared(id()));
      const path = `tree ${seed}:\n${run.texts.join("\n")}`;
      expect(pictureOfModel(state, moves), path).toEqual(pictureOfNodes(run, isCompared));
      const isDeviation = (move: Move) => move.isDeviation === true || move.overtaken.length > 0;
      const mayDeviate = deviations < DEVIATIONS_MAX && random() < 0.2;
      const allowed = moves.filter((move) => mayDeviate || !isDeviation(move));
      const move = allowed[Math.floor(random() * allowed.length)] as Move;
      const step = run.steps.find(({ id, looseId = id }) => looseId === move.id());
      expect(step?.isDeviation === true, `${path}\n${move.id()}`).toBe(isDeviation(move));
      deviations += Number(isDeviation(move));
      const next = stepOrNull(model, state, move);
      if (next === null) return;
      hasCrashed ||= next.downSinceMs !== null;
      await run.take(step as never);
      if (isSimplified(state, move.id(), next, run)) return;
      state = withOrderOf(run, next);
      stepCount++;
    }
  });
  if (failure !== null) throw failure.error;
  return stepCount;
}

async function walkAll(seeds: readonly number[]): Promise<number> {
  let stepCount = 0;
  for (const seed of seeds) stepCount += await walkTogether(seed);
  return stepCount;
}

it("has the views, waiting events and possible steps of real nodes", async () => {
  expect(await walkAll(SEEDS)).toBeGreaterThan(8 * SEEDS.length);
});

it("has the questions, replies and timeouts of real nodes", async () => {
  let stepCount = 0;
  for (const seed of SEEDS) stepCount += await walkTogether(seed, randomTree(seed, { hasAsks: true }));
  expect(stepCount).toBeGreaterThan(8 * SEEDS.length);
});

it("grants and loses locks as real nodes do", async () => {
  let stepCount = 0;
  for (const seed of SEEDS) stepCount += await walkTogether(seed, randomTree(seed, { hasLocks: true }));
  expect(stepCount).toBeGreaterThan(8 * SEEDS.length);
});

it("orders timers as real nodes do after a start of several steps", async () => {
  expect(await walkTogether(113)).toBeGreaterThan(5);
});

describe("XState's actor and system", () => {
  it.for(Object.entries(IMITATED))("are imitated in %s", async ([, config]) => {
    for (const seed of [1, 2]) expect(await walkTogether(seed, treeWith(config))).toBe(STEPS);
  });

  it.for(Object.entries(DIFFERING))("leave the report incomplete with the gap: %s", async ([gap, config]) => {
    const { create, options } = treeWith(config);
    const { model } = await testNode(create, { ...options, maxSteps: 1 });
    expect(model).toMatchObject({ isComplete: false, gaps: [expect.stringContaining(gap)] });
  });

  it("fail a second running actor with one systemId", async () => {
    const { create, options } = treeWith(REPEATED_SYSTEM_ID);
    const settings = resolveSettings(options as never);
    const failure = await new Explorer(create, settings).probe(async (run) => {
      const model = new Model(run, settings);
      model.take(model.origin, model.movesFrom(model.origin)[0] as Move);
    });
    expect(String(failure?.error)).toContain("Actor with system ID 'one' already exists");
  });
});

it("has a gap for an event to a child that one step lists and unlists", async () => {
  const entry = [sendToNode("job", { type: "run" }), sendTo(({ self }) => self, { type: "cancel" })];
  const states = { idle: { on: { open: "listing" } }, listing: { entry, on: { cancel: "idle" } } };
  const options = {
    path: "top",
    machine: createMachine({ initial: "idle", states } as never),
    machineOptions: { children: ({ value }: { value: string }) => (value === "idle" ? [] : [{ id: "job" }]) },
    supervision: { template: { machine: createMachine({ on: { run: {} } }) } },
  };
  const settings = resolveSettings({ subtree: true, races: true, outside: {}, events: [{ type: "open" }] } as never);
  const explorer = new Explorer((here: Here) => createNode({ ...options, ...here } as never), settings);
  const failure = await explorer.probe(async (run) => {
    const model = new Model(run, settings);
    const { state } = model.take(model.origin, model.movesFrom(model.origin)[0] as Move);
    model.take(state, model.movesFrom(state).find(({ id }) => id().includes("open")) as Move);
  });
  expect(String(failure?.error)).toContain("top.job is sent an event in a step that lists and unlists it");
});

it.for([
  { mistake: "forgets the events behind a call", plant: () => vi.spyOn(Calls.prototype, "sendBehind") },
  { mistake: "restarts nothing", plant: () => vi.spyOn(ModelTree.prototype, "restart") },
  { mistake: "lets an actor's host lose nothing", plant: () => vi.spyOn(ModelTree.prototype, "crashHost") },
])("fails a model that $mistake", async ({ plant }) => {
  using mistake = plant().mockReturnValue();
  await expect(walkAll(REVEALING_SEEDS)).rejects.toThrow("to deeply equal");
  expect(mistake).toHaveBeenCalled();
});
