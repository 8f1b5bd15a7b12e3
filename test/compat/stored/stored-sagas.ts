/** Workflow runs that sleep, choose and undo: one release writes them, and another one finishes them. */
import assert from "node:assert/strict";
import type { Workflows } from "../../../src/workflows.js";
import type { Release } from "../entry-points.js";
import { assertMatches, TIMER_MS, until, WAIT } from "../expectations.js";

export async function writeSagas({ resultOf, sequential }: Release, flows: Workflows): Promise<void> {
  flows.register("pay", ({ runId }) => `payment of ${runId}`);
  flows.register("ship", () => Promise.reject(new Error("no courier")));
  flows.register("refund", () => Promise.reject(Object.assign(new Error("the bank is closed"), { isFinal: true })));
  const pay = { id: "pay", undo: "refund" };
  const steps = [
    { id: "review", firstOf: ["approved", "rejected"] },
    { id: "accept", type: "echo", input: resultOf("review", "value"), when: { review: "approved" } },
    { id: "decline", type: "echo", input: "declined", when: { review: "rejected" } },
  ];
  await flows.define({ name: "review", steps, output: { yes: resultOf("accept"), no: resultOf("decline") } });
  const waiting = {
    sleeping: sequential("pay", { id: "trial", sleep: TIMER_MS }, { id: "echo", input: resultOf("pay") }),
    choosing: "review",
    "to-cancel": sequential(pay, { id: "wait", signal: "go" }),
  };
  for (const [id, workflow] of Object.entries(waiting)) {
    await flows.start(workflow, { id });
    await until(async () => Object.values((await flows.get(id)).steps).some(({ status }) => status === "waiting"));
  }
  await assert.rejects(flows.run(sequential(pay, "ship"), { id: "undo-failed" }));
}

/** Call it when the sleep is over. */
export async function finishSagas(flows: Workflows): Promise<void> {
  const refunds: unknown[] = [];
  flows.register("pay", () => "paid again");
  flows.register("echo", ({ input }) => input);
  flows.register("refund", ({ input }) => void refunds.push(input));
  assertMatches(await flows.result("sleeping", WAIT), { output: { echo: "payment of sleeping" } });
  await flows.signal("choosing", "approved", "by ada");
  assertMatches(await flows.result("choosing", WAIT), { output: { yes: "by ada", no: null } });
  await flows.cancel("to-cancel");
  await assert.rejects(flows.result("to-cancel", WAIT), /was cancelled/);
  await flows.retryUndo("undo-failed");
  await assert.rejects(flows.result("undo-failed", WAIT), /no courier/);
  assert.deepEqual(refunds, ["payment of to-cancel", "payment of undo-failed"]);
}
