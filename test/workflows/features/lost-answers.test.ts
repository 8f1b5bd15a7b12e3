/** A request whose answer is lost is not repeated under a new idempotency key, unless an operator asks for that. */
import { describe, expect, it } from "vitest";
import { leavesOutcomeUnknown } from "../../../machines/workflows/attempt-errors.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { testApp } from "../../../src/testing/index.js";
import { type Executors, resultOf, type StepDefinition } from "../../../src/workflows.js";
import { readStepError, toStepError } from "../../../src/workflows/definition/step-error.js";

class APIConnectionTimeoutError extends Error {}
const errorWith = (fields: object): Error => Object.assign(new Error("no"), fields);

/** Judges an error as an orchestrator does that gets it from another node. */
const isUnknown = (thrown: unknown): boolean =>
  leavesOutcomeUnknown(readStepError(structuredClone(toStepError(thrown))));

describe("an error, also as a cause or a part", () => {
  const forms = (error: unknown): readonly boolean[] =>
    [error, new Error("failed", { cause: error }), new AggregateError([error])].map(isUnknown);

  it.each([
    ["an aborted fetch", new DOMException("aborted", "AbortError")],
    ["a timeout of axios", errorWith({ name: "AxiosError", code: "ECONNABORTED" })],
    ["a cancelled axios request", errorWith({ name: "CanceledError", code: "ERR_CANCELED" })],
    ["half an answer in axios", errorWith({ code: "ERR_BAD_RESPONSE", response: { status: 200 } })],
    ["status 502 in got", errorWith({ name: "HTTPError", response: { statusCode: 502 } })],
    ["a response with status 504", new Response(null, { status: 504 })],
    ["a reset in Stripe's client", errorWith({ type: "StripeConnectionError" })],
    ["a gateway's page in Stripe's client", errorWith({ type: "StripeAPIError" })],
    ["a timeout of OpenAI's client", new APIConnectionTimeoutError()],
  ])("leaves the outcome unknown: %s", (_, error) => {
    expect(forms(error)).toEqual([true, true, true]);
  });

  it.each([
    ["a decline", errorWith({ type: "StripeCardError", code: "card_declined", statusCode: 402 })],
    ["a decline with status 200", errorWith({ response: { status: 200 } })],
    ["a cancelled order", errorWith({ name: "OrderCancelledError", code: "ORDER_CANCELLED" })],
    ["a refused connection", errorWith({ name: "ConnectionRefusedError", code: "ECONNREFUSED" })],
  ])("is an answer: %s", (_, error) => {
    expect(forms(error)).toEqual([false, false, false]);
  });
});

describe("a payment for an undone reservation has lost its answer", () => {
  const RESERVE = { id: "reserve", undo: "release" };
  const PAY = { id: "pay", input: resultOf("reserve"), undo: "release" };
  const UNCERTAIN = { code: "WORKFLOW_REFUSED", reason: "UNCERTAIN" };

  async function failed(steps: readonly StepDefinition[]) {
    const charges = new Set<string>();
    let reservations = 0;
    let isDown = true;
    const executors: Executors = {
      reserve: () => (reservations += 1),
      release() {},
      pay({ idempotencyKey }) {
        charges.add(idempotencyKey);
        if (isDown) throw new APIConnectionTimeoutError();
      },
    };
    const app = await testApp({ name: "shop", logger: "silent", workflows: { executors } });
    await expect(app.workflows.run(steps, { id: "o" })).rejects.toMatchObject({ undo: "uncertain" });
    isDown = false;
    return { app, flows: app.workflows, charges, [Symbol.asyncDispose]: () => app.stop() };
  }

  it.each([
    ["pay", [RESERVE, PAY]],
    ["child", [{ id: "child", workflow: [RESERVE, PAY] }]],
    ["child", [RESERVE, { id: "child", input: resultOf("reserve"), workflow: [{ id: "pay", undo: "release" }] }]],
  ])("a re-run is rejected until it names the step %s (%#)", async (from, steps) => {
    await using shop = await failed(steps);
    for (const options of [{}, { keepKeys: true }, { force: true }, { dryRun: true }])
      await expect(shop.flows.rerun("o", options)).rejects.toMatchObject(UNCERTAIN);
    expect(await shop.flows.list({ waitsFor: "outcome", parent: null })).toHaveLength(1);
    await shop.flows.rerun("o", { from });
    expect((await shop.flows.result("o")).status).toBe("completed");
  });

  it("a re-run that is sure to keep the key goes ahead, also in a child", async () => {
    await using shop = await failed([
      { id: "child", workflow: [RESERVE, { ...PAY, input: 5, dependencies: ["reserve"] }] },
    ]);
    await shop.flows.rerun("o");
    await shop.flows.result("o");
    expect(shop.charges.size).toBe(1);
  });

  it("a bulk retry skips the run, and a single one can name several steps", async () => {
    await using shop = await failed([RESERVE, PAY, { ...PAY, id: "tip", type: "pay" }]);
    const observer = new Observer(shop.app.node);
    expect(await observer.read("retryableRuns", {})).toEqual({ total: 0, skipped: 1 });
    expect(await observer.act("run.retryMany", {}, { who: "ada" })).toMatchObject({ count: 0, failed: 0, skipped: 1 });
    expect(await observer.read("runRetry", { id: "o" })).toMatchObject({ toCheck: ["pay", "tip"] });
    await observer.act("run.retry", { id: "o", step: "pay,tip" }, { who: "ada" });
    expect((await shop.flows.result("o")).status).toBe("completed");
  });
});
