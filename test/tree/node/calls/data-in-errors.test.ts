/** An error's message names the shape of users' data. The caller finds the values in the error's fields. */
import { expect, onTestFinished, test } from "vitest";
import { assign, createMachine } from "xstate";
import { z } from "zod";
import { operation, startApp, task } from "../../../../src/app.js";
import { createNode, machineAt, memoryTransport } from "../../../../src/index.js";
import { isReportedAs } from "../../../../src/statechart/crash/reported-error.js";
import { describeIssues } from "../../../../src/tree/node/options/schema-issues.js";

const record = { status: 402, iban: "XX00" };
const SHAPE = "an object with the fields status, iban";
const endingIn = (end: string): string => expect.stringMatching(new RegExp(`${end}$`)) as string;

function throwing(thrown: unknown): () => never {
  return () => {
    throw thrown;
  };
}

test("the callers of a machine and of a handler get the thrown data as details", async () => {
  const machine = createMachine({ on: { pay: { actions: assign(throwing(record)) } } });
  const commands = { pay: throwing(["XX00", 7]) };
  const children = [{ id: "till", machine }];
  const shop = createNode({ path: "shop", transport: memoryTransport(), logger: "silent", commands, children });
  onTestFinished(() => shop.stop());
  await shop.start();
  await shop.until("SYNCHRONIZED");
  const crash = { code: "MACHINE_CRASHED", message: endingIn(`on the event pay: ${SHAPE}`), details: record };
  await expect(machineAt(shop, "shop.till").send({ type: "pay" })).rejects.toMatchObject(crash);
  await expect(shop.call("shop", "pay")).rejects.toMatchObject({ message: endingIn("an array"), details: "XX00,7" });
});

test("the creator of a task gets the thrown data in its failure, and an invalid input as the error's value", async () => {
  const pay = task("pay", operation({ input: z.number(), output: z.null() }), { retry: { maxAttempts: 1 } });
  const app = await startApp({
    name: "shop",
    storage: "memory",
    logger: "silent",
    tasks: pay.handler(throwing(record)),
  });
  onTestFinished(() => app.stop());
  const { result } = await app.tasks.create(pay, 1);
  await expect(result).rejects.toMatchObject({ message: endingIn(SHAPE), failure: { details: record } });
  const invalid = { code: "INVALID_OPTION", message: endingIn("got a string"), value: "XX00" };
  await expect(app.tasks.create(pay, "XX00" as never)).rejects.toMatchObject(invalid);
});

test.each([
  ['Invalid type: Expected number but received "XX"00"', "Invalid type: Expected number but received a string"],
  ["Invalid value: Expected <=9 but received -4242", "Invalid value: Expected <=9 but received a number"],
  ['must be an email address (was "XX00")', "must be an email address (was a string)"],
  ["Expected 'a' | 'b', received 'XX00'", "Expected 'a' | 'b', received a string"],
  [
    'must be a `number` type, but the final value was: `"XX00"`.',
    "must be a `number` type, but the final value was: a value",
  ],
  ['Expected number, actual {"iban":"XX00"}', "Expected number, actual an object"],
  ["Invalid input: expected number, received string", "Invalid input: expected number, received string"],
  ['expected one of "a"|"b", and the limit was 3', 'expected one of "a"|"b", and the limit was 3'],
])("the schema's issue %s is told without the value", (message, told) => {
  expect(describeIssues([{ message, path: ["iban"] }])).toBe(`iban: ${told}`);
});

test("a replay recognizes a thrown record by its shape, and by the JSON that older reports have", () => {
  expect(isReportedAs(record, SHAPE)).toBe(true);
  expect(isReportedAs(record, JSON.stringify(record))).toBe(true);
  expect(isReportedAs({ other: 1 }, SHAPE)).toBe(false);
  expect(isReportedAs({ other: 1 }, JSON.stringify(record))).toBe(false);
});
