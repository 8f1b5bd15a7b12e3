/** The undo of a child workflow as a part of its parent's, which every state must give alike. */
import { expect, it } from "vitest";
import { type Executors, sequential, type StepDefinition } from "../../../src/workflows.js";
import { fail, type OpenBackend, openStage } from "../conformance/stage.js";

const undoneBy = (type: string) => ({ undo: { type, retry: { maxAttempts: 1 } } });
const WAIT = { id: "wait", signal: "go" };
const RETRY = { retry: { maxAttempts: 2, initialDelayMs: 0 } };
const order = (last: StepDefinition | string) => sequential({ id: "charge", ...undoneBy("refund") }, last);
const account = (fields: Omit<StepDefinition, "id">) =>
  sequential({ id: "open", ...undoneBy("close") }, { id: "order", ...fields });

/** `calls` lists the steps that succeeded. A refund fails while the bank is down, and waits for `bank.answer`. */
async function openShop(open: OpenBackend) {
  const calls: string[] = [];
  const bank = { isDown: true, canShip: false, answer: Promise.resolve(), asked: 0 };
  const record = (name: string) => () => void calls.push(name);
  const executors: Executors = {
    open: record("open"),
    close: record("close"),
    charge: record("charge"),
    giveBack: record("giveBack"),
    ship: () => bank.canShip || fail("the carrier refused"),
    refund: async () => {
      bank.asked += 1;
      await bank.answer;
      calls.push(bank.isDown ? fail("the bank is down") : "refund");
    },
  };
  const stage = await openStage(open, { executors });
  const { flows } = stage;
  const ended = (id: string) => flows.result(id).catch(() => flows.get(id));
  const untilWaiting = () => expect.poll(() => flows.list({ waitsFor: "signal:go" })).toHaveLength(1);
  /** Returns the function that lets the refunds go on. */
  const holdRefunds = (): (() => void) => {
    let release = (): void => {};
    bank.answer = new Promise((resolve) => (release = resolve));
    return release;
  };
  return { ...stage, executors, calls, bank, ended, untilWaiting, holdRefunds };
}

export function testChildUndo(open: OpenBackend): void {
  it.each<[string, Omit<StepDefinition, "id">, number]>([
    ["a child", { workflow: order("ship"), ...RETRY }, 1],
    ["a grandchild", { workflow: [{ id: "inner", workflow: order("ship") }] }, 1],
    ["mapped children", { workflow: order("ship"), map: { over: [1, 2] } }, 2],
    ["a child whose step has its own undo", { workflow: order("ship"), undo: "giveBack" }, 1],
  ])("stops the parent's undo when it fails in %s, and continues on retryUndo", async (_, fields, count) => {
    const { flows, calls, bank, ended } = await openShop(open);
    const [charges, refunds] = [Array<string>(count).fill("charge"), Array<string>(count).fill("refund")];
    const id = await flows.start(account(fields));
    expect(await ended(id)).toMatchObject({ status: "failed", undo: "failed", waitsFor: ["retryUndo"] });
    expect((await flows.explain(id)).explanation).toMatch(
      /an undo step of the child run .* has failed; call retryUndo/,
    );
    await expect(flows.rerun(id)).rejects.toThrow("call retryUndo()");
    expect([calls, bank.asked]).toEqual([["open", ...charges], count]);
    bank.isDown = false;
    await flows.retryUndo(id);
    expect(await ended(id)).toMatchObject({ undo: "completed" });
    expect(calls).toEqual(["open", ...charges, ...refunds, "close"]);
    bank.canShip = true;
    await flows.rerun(id);
    await flows.result(id);
    expect(calls.slice(2 + 2 * count)).toEqual(["open", ...charges]);
  });

  it.each(["graceful", "immediate"] as const)("stops the undo of a parent after a %s cancellation", async (mode) => {
    const { flows, calls, ended, untilWaiting } = await openShop(open);
    const id = await flows.start(account({ workflow: order(WAIT) }));
    await untilWaiting();
    await flows.cancel(id, { mode });
    expect(await ended(id)).toMatchObject({ status: "cancelled", undo: "failed", failed: ["order[undo]"] });
    await flows.updateStep(id, "order[undo]", { status: "completed" });
    expect([(await ended(id)).undo, calls]).toEqual(["completed", ["open", "charge", "close"]]);
  });

  it("comes before the parent's undo, also at another orchestrator", async () => {
    const { flows, another, executors, calls, bank, untilWaiting, holdRefunds } = await openShop(open);
    const release = holdRefunds();
    bank.isDown = false;
    const id = await flows.start(account({ workflow: order(WAIT) }));
    await untilWaiting();
    await flows.cancel(id, { mode: "immediate" });
    await expect.poll(() => bank.asked).toBe(1);
    expect((await flows.explain(id)).explanation).toMatch(/is cancelling.*step order has not finished undoing/);
    await flows.close();
    const next = await another("next", { executors: { ...executors, refund: () => void calls.push("refund") } });
    await expect(next.result(id)).rejects.toThrow("was cancelled");
    expect(calls).toEqual(["open", "charge", "refund", "close"]);
    release();
  });

  it("holds back the step that started the child, and fails that step if it fails", async () => {
    const { flows, calls, bank, ended, untilWaiting, holdRefunds } = await openShop(open);
    const release = holdRefunds();
    const id = await flows.start(account({ workflow: order(WAIT) }));
    await untilWaiting();
    await flows.rerun(id, { from: "order" });
    await expect.poll(() => bank.asked).toBe(1);
    release();
    expect(await ended(id)).toMatchObject({
      undo: "failed",
      steps: { order: { error: { code: "CHILD_UNDO_FAILED" } } },
    });
    expect(calls).toEqual(["open", "charge"]);
  });

  it("blocks a re-run and a rollback after an allowed failure, until the child has finished it", async () => {
    const { flows, calls, bank, ended } = await openShop(open);
    const id = await flows.start(account({ workflow: order("ship"), allowFailure: true }));
    expect(await ended(id)).toMatchObject({ status: "completed", warnings: ["order"] });
    const [{ id: child } = { id: "" }] = await flows.list({ waitsFor: "retryUndo" });
    await expect(flows.rerun(id, { from: "order" })).rejects.toThrow(`child run ${child} has failed; call retryUndo()`);
    await expect(flows.rollback(id, 1)).rejects.toThrow(`child run ${child} has failed`);
    Object.assign(bank, { isDown: false, canShip: true });
    await flows.retryUndo(child);
    await ended(child);
    await flows.rerun(id, { from: "order" });
    expect([(await ended(id)).warnings, calls]).toEqual([[], ["open", "charge", "refund", "charge"]]);
  });
}
