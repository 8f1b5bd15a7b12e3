/** Up to 0.12.0, a stored error had the JSON of a thrown object as its message. The dashboard withholds that JSON. */
import { expect, onTestFinished, test } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { unquoted } from "../../../machines/state/quoted-data.js";
import type { StoredError } from "../../../machines/state/stored-error.js";
import { actorKind, HandlerError, startApp } from "../../../src/app.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { disclose, payload } from "../../../src/operations/observe/payloads.js";
import { eventually } from "../../support/eventually.js";

const details = { status: 402, iban: "XX00PRIVATE" };
const message = JSON.stringify(details);
const SHAPE = "an object with the fields status, iban";

test.each<[string, StoredError, string]>([
  ["its details", { message, details }, SHAPE],
  ["details that a storage has reordered", { message: '{"iban":"XX00PRIVATE","status":402}', details }, SHAPE],
  ["the start of its details", { message: `${message.slice(0, -4)}…`, details }, SHAPE],
  ["an array", { message: "XX00PRIVATE,7", details: ["XX00PRIVATE", 7] }, "an array"],
  [
    "its cause",
    { message: `run a failed at step b: ${message}`, cause: { message, details } },
    `run a failed at step b: ${SHAPE}`,
  ],
  [
    "a sleep's value",
    { code: "INVALID_SLEEP", message: `it must be a time, got ${message}` },
    "it must be a time, got another value",
  ],
])("a message that quotes %s loses the values", (_, stored, shown) => {
  expect(unquoted(stored).message).toBe(shown);
});

test.each<StoredError>([
  { name: "Error", message, stack: `Error: ${message}` },
  { message: "[E402] declined", details },
  { message, details: { message } },
  { message: "declined", details: [402] },
  { code: "INVALID_SLEEP", message: "it must be a time, got a string" },
])("a message of the user's own, or without values, stays: %j", (stored) => {
  expect(unquoted(stored)).toBe(stored);
});

test("a stored error inside a payload does not repeat a hidden field", () => {
  const event = { error: { message: "declined", cause: { message, details } } };
  expect(JSON.stringify(disclose(payload(event), { hide: ["iban"] }))).not.toContain("PRIVATE");
});

test("the readings of a task, a run and an actor withhold such a message", async () => {
  // These are stored with the same message and details as 0.12.0 stored for a thrown record.
  const fail = (): Promise<never> => Promise.reject(new HandlerError("DECLINED", { message, details }));
  const machine = createMachine({ invoke: { src: fromPromise(() => Promise.reject(message)) } });
  const order = actorKind("order", machine, { retry: { maxAttempts: 1 } });
  const work = { actors: [order], workflows: { executors: { pay: fail } } };
  const app = await startApp({ name: "shop", storage: "memory", logger: "silent", ...work });
  onTestFinished(() => app.stop());
  await app.tasks.work({ pay: fail });
  await (await app.tasks.create({ id: "t", type: "pay", retry: { maxAttempts: 1 } })).result.catch(String);
  await app.workflows.result(await app.workflows.start([{ id: "pay" }], { id: "r" })).catch(String);
  await app.actors.of(order).create("o");
  await eventually(async () => expect(await app.actors.of(order).get("o")).toMatchObject({ status: "paused" }));

  const observer = new Observer(app.node);
  for (const payloads of [false, { hide: ["iban"] }]) {
    const answers = await Promise.all([
      observer.read("task", { id: "t" }, { payloads }),
      observer.read("explain", { kind: "task", id: "t" }, { payloads }),
      observer.read("run", { id: "r", step: "pay" }, { payloads }),
      observer.read("explain", { kind: "run", id: "r" }, { payloads }),
      observer.read("actor", { kind: "order", id: "o" }, { payloads }),
    ]);
    for (const text of answers.map((answer) => JSON.stringify(answer))) {
      expect(text).toContain(SHAPE);
      expect(text).not.toContain("PRIVATE");
    }
  }
});
