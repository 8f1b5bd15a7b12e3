/** Waits beside a step that has failed. In virtual time. */
import { expect, it, vi } from "vitest";
import { Observer } from "../../../src/operations/observe/observer.js";
import { sequential, type StepDefinition } from "../../../src/workflows.js";
import { orchestrated } from "../kit.js";

const DAY_MS = 86_400_000;
const PAY = { id: "pay", type: "echo", undo: "echo" };
const RESERVE = { id: "reserve", dependencies: ["pay"] };
const SHIP = { id: "ship", type: "echo", dependencies: ["reserve", "wait"] };
const APPROVAL = { id: "wait", signal: "approval" };
const MAPPED = { ...APPROVAL, map: { over: [0, 1] } };

const order = (...waits: readonly StepDefinition[]): readonly StepDefinition[] => [PAY, RESERVE, ...waits, SHIP];

/** Starts a run whose step `reserve` fails once. */
async function soldOut(steps: readonly StepDefinition[]) {
  const stage = await orchestrated();
  const { flows, world, a } = stage;
  flows.register("reserve", vi.fn().mockRejectedValueOnce(new Error("sold out")));
  const id = await flows.start(steps);
  await world.run(2_000);
  const problems = async (word = "undo") =>
    (await world.settle(new Observer(a).read("attention", {})))
      .map(({ text }) => text)
      .filter((text) => text.includes(word));
  return { ...stage, id, problems };
}

it.each<[string, readonly StepDefinition[]]>([
  ["a signal", [APPROVAL]],
  ["a sleep", [{ id: "wait", sleep: DAY_MS }]],
  ["the first of several signals", [{ id: "wait", firstOf: ["yes", "no"] }]],
  ["a mapped wait", [MAPPED]],
  ["a chain of waits", sequential({ id: "nap", sleep: DAY_MS }, APPROVAL)],
])("undoes without waiting for %s", async (_what, waits) => {
  const { flows, id, problems } = await soldOut(order(...waits));
  const run = await flows.get(id);
  expect(run).toMatchObject({ status: "failed", undo: "completed", failed: ["reserve"], waitsFor: [] });
  expect(run.steps["wait"]?.status).toBe("upstream_failed");
  expect(JSON.stringify([run, await flows.history(id)])).not.toContain("wait[undo]");
  expect(await problems()).toEqual([]);
});

it.each<[string, readonly StepDefinition[], readonly string[]]>([
  ["has no successor", [PAY, RESERVE, APPROVAL], ["1 held-up undo"]],
  ["has a successor that can run", order(...sequential(APPROVAL, "echo")), ["1 held-up undo"]],
  [
    "is in a child with nothing to undo",
    sequential(PAY, { id: "child", workflow: [{ id: "reserve" }, APPROVAL, SHIP] }),
    ["1 held-up undo"],
  ],
  ["ends in a moment", [PAY, RESERVE, { id: "wait", sleep: 20_000 }], []],
  ["holds up no undo", [{ id: "reserve" }, APPROVAL, SHIP], []],
  ["is beside an allowed failure", [PAY, { ...RESERVE, allowFailure: { downstream: "fail" } }, APPROVAL, SHIP], []],
])("keeps a wait that %s", async (_what, steps, expected) => {
  const { flows, id, problems } = await soldOut(steps);
  expect((await flows.get(id)).status).toBe("running");
  expect(await problems()).toEqual(expected);
});

const DOOMED = ["1 workflow run can only fail, but waits for a signal"];
const UNPAID = [{ id: "reserve" }, APPROVAL, SHIP];

it.each<[string, readonly StepDefinition[], readonly string[]]>([
  ["waits for a signal", UNPAID, DOOMED],
  [
    "holds up its parent's handler",
    [
      { id: "child", workflow: UNPAID },
      { id: "echo", dependencies: ["child"], trigger: "one_failed" },
    ],
    DOOMED,
  ],
  ["waits for a signal in its child", [{ id: "reserve" }, { id: "child", workflow: [APPROVAL] }], DOOMED],
  ["only sleeps", [{ id: "reserve" }, { id: "wait", sleep: DAY_MS }], []],
  ["allows that failure", [{ id: "reserve", allowFailure: true }, APPROVAL, SHIP], []],
  ["is listed as a held-up undo", [PAY, RESERVE, APPROVAL], []],
])("warns only where a signal is useless: a run with a failed step that %s", async (_what, steps, expected) => {
  const { flows, id, problems } = await soldOut(steps);
  expect(await problems("can only fail")).toEqual(expected);
  expect((await flows.get(id)).status).toBe("running");
});

it("stops warning once the failed step is retried, and the signal then completes the run", async () => {
  const { flows, world, id, problems } = await soldOut(UNPAID);
  expect(await problems("can only fail")).toEqual(DOOMED);
  await flows.rerun(id);
  await world.run(30_000);
  expect(await problems("can only fail")).toEqual([]);
  await flows.signal(id, "approval");
  expect((await flows.result(id)).status).toBe("completed");
});

it.each([APPROVAL, MAPPED])("accepts one late signal, and keeps it for a re-run: %j", async (wait) => {
  const { flows, id, stepsOf } = await soldOut(order(wait));
  await flows.signal(id, "approval", "yes");
  await expect(flows.signal(id, "approval", "no")).rejects.toThrow("already received");
  expect((await flows.get(id)).status).toBe("failed");
  await flows.rerun(id);
  expect((await flows.result(id)).steps["wait"]?.result).toContain("yes");
  expect(await stepsOf(id)).toMatchObject({ ship: "completed" });
});

it("asks again if a dependency of the wait runs again", async () => {
  const { flows, world, id, stepsOf } = await soldOut(order({ ...APPROVAL, dependencies: ["pay"] }));
  await flows.signal(id, "approval");
  await flows.rerun(id);
  await world.run(2_000);
  expect(await stepsOf(id)).toMatchObject({ reserve: "completed", wait: "waiting", ship: "pending" });
});

it.each([
  [[], true],
  [["pay"], false],
])("after the dependencies %j, a sleep keeps its deadline: %s", async (dependencies, isKept) => {
  const { flows, world, id } = await soldOut(order({ id: "wait", sleep: DAY_MS, dependencies }));
  const firstMs = Number((await flows.get(id)).steps["wait"]?.startedMs) + DAY_MS;
  await flows.rerun(id);
  await world.run(2_000);
  const wait = (await flows.get(id)).steps["wait"];
  expect(wait?.status).toBe("waiting");
  expect(wait?.dueMs === firstMs).toBe(isKept);
});
