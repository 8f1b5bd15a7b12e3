/** Waits, compensation and re-runs, which every state must give alike. */
import { describe, expect, it } from "vitest";
import {
  type Executors,
  item,
  resultOf,
  sequential,
  serveSteps,
  type StepContext,
  variable,
  workSteps,
} from "../../../src/workflows.js";
import { fail, type OpenBackend, openStage, statuses, untilSteps } from "../conformance/stage.js";
import { testChildUndo } from "./child-undo.js";
import { testTypedValues } from "./typed-values.js";

const YEAR_MS = 365 * 86_400_000;
const QUICK = { maxAttempts: 2, initialDelayMs: 0 };

/** `do` and `undo` record their calls, and fail for the steps in `broken`. */
async function openSaga(open: OpenBackend) {
  const calls: Pick<StepContext, "stepId" | "idempotencyKey" | "input">[] = [];
  const broken = new Set<string>();
  const record = ({ stepId, idempotencyKey, input }: StepContext): string => {
    calls.push({ stepId, idempotencyKey, input });
    return broken.has(stepId) ? fail(`${stepId} is broken`) : `${stepId} done`;
  };
  const executors: Executors = { do: record, undo: record };
  const stage = await openStage(open, { executors });
  const ended = (id: string) => stage.flows.result(id).catch(() => stage.flows.get(id));
  const order = (): readonly string[] => calls.map(({ stepId }) => stepId);
  const keysOf = (id: string): readonly string[] => [
    ...new Set(calls.filter(({ stepId }) => stepId === id).map((call) => call.idempotencyKey)),
  ];
  return { ...stage, executors, calls, broken, ended, order, keysOf };
}

const step = (id: string, more = {}) => ({ id, type: "do", ...more });
const undoable = (id: string, more = {}) => step(id, { undo: { type: "undo", retry: QUICK }, ...more });

export function testFeatures(open: OpenBackend): void {
  describe("waiting", () => {
    testWaiting(open);
  });
  describe("compensation", () => {
    testCompensation(open);
  });
  describe("the undo of a child", () => {
    testChildUndo(open);
  });
  describe("dates, bytes and bigints", () => {
    testTypedValues(open);
  });
  describe("re-runs", () => {
    testReruns(open);
  });
}

function testWaiting(open: OpenBackend): void {
  it("sleeps for a duration or until a time, and shows when it wakes", async () => {
    const { flows } = await openSaga(open);
    const until = new Date(Date.now() + 2 * YEAR_MS);
    const steps = sequential(
      { id: "nap", sleep: variable("ms") },
      { id: "past", sleep: "2001-01-01T00:00:00+01:00" },
      { id: "long", sleep: until },
      step("after"),
    );
    const id = await flows.start(
      { name: "naps", version: 3, steps },
      { variables: { ms: 30 }, context: { tenant: "a" } },
    );
    await untilSteps(flows, id, { nap: "completed", long: "waiting" });
    const state = await flows.get(id);
    expect(state).toMatchObject({ context: { tenant: "a" }, steps: { long: { dueMs: until.getTime() } } });
    expect(state.steps["nap"]?.endedMs).toBeGreaterThanOrEqual((state.startedMs ?? NaN) + 30);
    expect(await flows.list({ waitsFor: "sleep" })).toMatchObject([
      { id, owner: null, definitionVersion: 3, dueMs: until.getTime() },
    ]);
    expect((await flows.explain(id)).explanation).toContain(`long sleeps until ${until.toISOString()}`);
    await flows.updateStep(id, "long", { status: "completed" });
    expect((await flows.result(id)).output).toEqual({ after: "after done" });
  });

  it.each([
    ["approved", YEAR_MS, { ship: "completed", decline: "skipped" }],
    ["rejected", YEAR_MS, { ship: "skipped", decline: "completed" }],
    ["timeout", 1, { ship: "skipped", decline: "completed" }],
  ])("branches on %s without a failure", async (signal, timeoutMs, branches) => {
    const { flows, another } = await openSaga(open);
    const id = await flows.start([
      { id: "decision", firstOf: ["approved", "rejected"], timeoutMs },
      step("ship", { when: { decision: "approved" } }),
      step("decline", { when: { decision: ["rejected", "timeout"] } }),
    ]);
    if (signal !== "timeout") {
      expect(await flows.list({ waitsFor: `signal:${signal}` })).toHaveLength(1);
      await (await another("web", { runsMax: 0 })).signal(id, signal, 7);
    }
    const state = await flows.result(id);
    expect(statuses(state)).toEqual({ decision: "completed", ...branches });
    expect([state.steps["decision"]?.result, state.warnings]).toEqual([
      { signal, value: signal === "timeout" ? null : 7 },
      [],
    ]);
    await expect(flows.signal(id, "approved")).rejects.toThrow("step decision is completed");
  });
}

function testCompensation(open: OpenBackend): void {
  it("undoes the completed steps in reverse order, and not the one that failed", async () => {
    const { flows, broken, ended, order, calls } = await openSaga(open);
    broken.add("ship");
    const undo = { type: "undo", input: [item(), resultOf("hold"), resultOf("pay")] };
    const hold = step("hold", { map: { over: ["a", "b"], nameBy: true, maxParallel: 1 }, undo });
    const state = await ended(await flows.start(sequential(undoable("pay"), hold, undoable("ship"), undoable("mail"))));
    expect(order().slice(4)).toEqual(["hold[b][undo]", "hold[a][undo]", "pay[undo]"]);
    expect(calls.slice(5).map(({ input }) => input)).toEqual([["a", "hold[a] done", "pay done"], "pay done"]);
    expect(state).toMatchObject({ status: "failed", undo: "completed", failed: ["ship"] });
  });

  it("undoes beside a useless wait, and keeps a late signal and a doubtful key for the re-run", async () => {
    const { flows, ended } = await openSaga(open);
    const keys: string[] = [];
    flows.register("pay", ({ idempotencyKey }) => {
      keys.push(idempotencyKey);
      if (keys.length === 1) throw Object.assign(new Error("lost"), { code: "EPIPE" });
    });
    const id = await flows.start([
      undoable("hold"),
      { id: "pay", input: resultOf("hold") },
      { id: "approve", signal: "approval" },
      step("ship", { dependencies: ["pay", "approve"] }),
    ]);
    expect(await ended(id)).toMatchObject({ undo: "completed", failed: ["pay"] });
    await flows.signal(id, "approval");
    await flows.rerun(id);
    expect(statuses(await ended(id))).toMatchObject({ ship: "completed" });
    expect(keys).toEqual([keys[0], keys[0]]);
  });

  it("stops at a failed undo, lists it, and retries it with the same key", async () => {
    const { flows, broken, ended, order, keysOf } = await openSaga(open);
    broken.add("ship").add("hold[undo]");
    const id = await flows.start(sequential(undoable("pay"), undoable("hold"), step("ship")));
    expect(await ended(id)).toMatchObject({ status: "failed", undo: "failed", failed: ["ship", "hold[undo]"] });
    expect(await flows.list({ waitsFor: "retryUndo" })).toMatchObject([{ id, undo: "failed" }]);
    expect((await flows.explain(id)).explanation).toMatch(
      /step ship has failed.*step hold\[undo\] has failed.*retryUndo/,
    );
    await expect(flows.rerun(id)).rejects.toThrow("call retryUndo()");
    expect(await flows.prune({ endedMax: 0 })).toBe(0);
    broken.delete("hold[undo]");
    await flows.retryUndo(id, { by: "ada" });
    expect(await ended(id)).toMatchObject({ status: "failed", undo: "completed", waitsFor: [] });
    expect(order().slice(3)).toEqual(["hold[undo]", "hold[undo]", "hold[undo]", "pay[undo]"]);
    expect(keysOf("hold[undo]")).toHaveLength(1);
    await expect(flows.retryUndo(id)).rejects.toThrow("none of its undo steps has failed");
  });

  it("cleans up and undoes after a cancellation, and lets a failed undo be settled by hand", async () => {
    const { flows, broken, ended, order } = await openSaga(open);
    broken.add("hold[undo]");
    const unlock = step("unlock", { trigger: "one_failed", runOnCancel: true });
    const id = await flows.start(
      sequential(undoable("pay"), undoable("hold"), { id: "wait", sleep: YEAR_MS }, undoable("ship"), unlock),
    );
    await untilSteps(flows, id, { wait: "waiting" });
    await flows.cancel(id, { mode: "immediate" });
    expect(await ended(id)).toMatchObject({ status: "cancelled", undo: "failed" });
    await flows.updateStep(id, "hold[undo]", { status: "completed", by: "ada" });
    expect(await ended(id)).toMatchObject({ status: "cancelled", undo: "completed" });
    expect(order()).toEqual(["pay", "hold", "unlock", "hold[undo]", "hold[undo]", "pay[undo]"]);
  });

  it("undoes a step where it ran: at a node or at a worker", async () => {
    const { flows, join, executors, ended, order } = await openSaga(open);
    const remote = { far: executors["do"], back: executors["undo"] } as Executors;
    serveSteps(await join("node"), remote);
    await workSteps(await join("worker"), remote);
    flows.register("bad", () => fail());
    const far = { type: "far", undo: "back" };
    const state = await ended(
      await flows.start(sequential({ id: "a", node: "shop.node", ...far }, { id: "b", needs: [], ...far }, "bad")),
    );
    expect([state.undo, order()]).toEqual(["completed", ["a", "b", "b[undo]", "a[undo]"]]);
  });

  it("undoes the steps of a completed child in their turn, and retries them through the parent", async () => {
    const { flows, broken, ended, order, keysOf } = await openSaga(open);
    broken.add("ship").add("pay[undo]");
    await flows.define({ name: "payment", steps: [undoable("pay")] });
    await flows.define({ name: "checkout", steps: [{ id: "inner", workflow: "payment" }] });
    const id = await flows.start(sequential(undoable("hold"), { id: "sub", workflow: "checkout" }, step("ship")));
    expect(await ended(id)).toMatchObject({ undo: "failed", failed: ["ship", "sub[undo]"] });
    broken.delete("pay[undo]");
    await flows.retryUndo(id);
    expect(await ended(id)).toMatchObject({ undo: "completed" });
    expect(order()).toEqual(["hold", "pay", "ship", "pay[undo]", "pay[undo]", "pay[undo]", "hold[undo]"]);
    expect(keysOf("pay[undo]")).toHaveLength(1);
  });

  it("does the undone steps again in a re-run, and rejects what would count them as done", async () => {
    const { flows, broken, ended, order, keysOf } = await openSaga(open);
    broken.add("ship");
    const id = await flows.start(sequential(step("check"), undoable("pay"), step("invoice"), step("ship")));
    const { version } = await ended(id);
    await expect(flows.updateStep(id, "ship", { status: "completed" })).rejects.toThrow("call rerun()");
    expect(await flows.rerun(id, { downstream: false })).toMatchObject({ kept: ["check"] });
    await ended(id);
    broken.clear();
    await flows.rerun(id);
    expect(await flows.result(id)).not.toHaveProperty("undo");
    expect(order().slice(-3)).toEqual(["pay", "invoice", "ship"]);
    expect([keysOf("check").length, keysOf("pay").length, keysOf("pay[undo]").length]).toEqual([1, 3, 2]);
    await expect(flows.rollback(id, version - 1)).rejects.toThrow("a rollback cannot take back");
  });
}

function testReruns(open: OpenBackend): void {
  it("keeps the completed steps of nested and mapped children", async () => {
    const { flows, broken, ended, order } = await openSaga(open);
    broken.add("ship");
    const inner = [{ id: "inner", workflow: sequential(step("pay"), step("ship")) }];
    const id = await flows.start([{ id: "orders", map: { over: [1, 2] }, workflow: inner }]);
    await ended(id);
    await flows.rerun(id);
    await ended(id);
    broken.clear();
    await flows.rerun(id);
    await flows.result(id);
    expect(order().toSorted()).toEqual(["pay", "pay", ...Array<string>(6).fill("ship")]);
    expect(await flows.list({ parent: id })).toHaveLength(2);
  });

  it("starts a new child if its input has changed", async () => {
    const { flows, broken, ended, keysOf } = await openSaga(open);
    broken.add("ship");
    const id = await flows.start(
      [{ id: "order", input: variable("n"), workflow: sequential(step("pay"), step("ship")) }],
      { variables: { n: 1 } },
    );
    await ended(id);
    await flows.rerun(id, { variables: { n: 2 } });
    await ended(id);
    expect(keysOf("pay")).toHaveLength(2);
  });

  it("keeps the key of an all_done step for another failure, but not for a success", async () => {
    const { flows, broken, ended, keysOf } = await openSaga(open);
    broken.add("ship");
    const id = await flows.start(sequential(step("pay"), step("ship"), step("settle", { trigger: "all_done" })));
    await ended(id);
    await flows.rerun(id);
    await ended(id);
    expect(keysOf("settle")).toHaveLength(1);
    broken.clear();
    await flows.rerun(id);
    await ended(id);
    expect(keysOf("settle")).toHaveLength(2);
  });

  it("keeps the child of a failure handler", async () => {
    const { flows, broken, ended, order } = await openSaga(open);
    broken.add("ship");
    const id = await flows.start(
      sequential(step("pay"), step("ship"), { id: "back", trigger: "one_failed", workflow: [step("refund")] }),
    );
    await ended(id);
    await flows.rerun(id);
    expect(statuses(await ended(id))["back"]).toBe("completed");
    expect(order()).toEqual(["pay", "ship", "refund", "ship"]);
  });

  it("keeps the key of a failure handler until the work before it is done again", async () => {
    const { flows, broken, ended, keysOf } = await openSaga(open);
    broken.add("ship");
    const id = await flows.start(
      sequential(step("pay"), step("hold"), step("ship"), step("look", { trigger: "one_failed" }), step("refund")),
    );
    const again = async (change: () => Promise<unknown>): Promise<number> => {
      await change();
      await ended(id);
      return keysOf("refund").length;
    };
    await ended(id);
    expect(await again(() => flows.rerun(id))).toBe(1);
    expect(await again(() => flows.rerun(id, { from: "hold" }))).toBe(1);
    expect(await again(() => flows.rerun(id, { from: "refund" }))).toBe(1);
    const shipping = (await flows.history(id)).findLast(({ steps }) =>
      steps.some((each) => each.id === "ship" && each.status === "running"),
    );
    expect(await again(() => flows.rollback(id, shipping?.version ?? 0).then(() => flows.resume(id)))).toBe(1);
    expect(await again(() => flows.rerun(id, { from: "pay" }))).toBe(2);
  });
}
