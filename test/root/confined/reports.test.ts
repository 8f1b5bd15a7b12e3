/** What users and operators are told when `confine` rejects something. */
import { expect, onTestFinished, test } from "vitest";
import { clientOf } from "../../../src/coordination/client/client.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { stores, type TaskContext, tasks } from "../../../src/services.js";
import { confinedTree, LEASE_MS, shopGrant, verdictOf } from "./kit.js";

test("a rejection says that the function has failed, and each different error is logged", async () => {
  let message = "no table";
  const confine = (): never => {
    throw new Error(message);
  };
  const { world, leeds, warnings } = await confinedTree({}, { confine });
  const advice = "the option confine of hq has failed, so nothing is granted; see user.failed in the log of hq";
  expect(String(await world.failure(stores(leeds).get("prices/milk")))).toContain(advice);
  for (message of ["no row at 12:01", "no row at 12:02"])
    expect(String(await world.failure(leeds.request("stock")))).toContain(advice);
  expect(warnings.filter(({ event }) => event === "user.failed").map((warning) => warning.message)).toEqual([
    'confine("leeds") failed: no table',
    'confine("leeds") failed: no row at 12:01',
  ]);
});

test("the list of problems has a child's latest rejection", async () => {
  const { world, hq, leeds, rejections } = await confinedTree();
  for (const key of ["york/a", "york/b"]) await verdictOf(world, stores(leeds).get(key));
  const problems = await world.settle(new Observer(hq).read("attention", {}));
  expect(problems.map(({ text }) => text)).toEqual([expect.stringContaining("york/b")]);
  expect(rejections()).toEqual([expect.stringContaining("york/a")]);
});

test("a withdrawal aborts a worker's handler and warns once, and a new grant revives the worker", async () => {
  const warned: string[] = [];
  const listen = ({ message }: Error): void => void warned.push(message);
  process.on("warning", listen);
  onTestFinished(() => void process.off("warning", listen));
  const { world, hq, leeds, grants } = await confinedTree();
  const signals: AbortSignal[] = [];
  const refund = ({ signal }: { readonly signal: AbortSignal }): Promise<unknown> => {
    signals.push(signal);
    return new Promise((_, reject) => signal.addEventListener("abort", reject));
  };
  await world.settle(tasks(leeds).work({ refund }));
  await world.settle(tasks(hq).create({ type: "refund" }));
  for (const round of [1, 2]) {
    await world.until(() => signals.length === round);
    grants.set("leeds", {});
    await world.run(5 * LEASE_MS);
    await new Promise(setImmediate);
    expect(signals.at(-1)?.aborted).toBe(true);
    expect(warned.filter((text) => text.includes("could not register again"))).toHaveLength(round);
    grants.set("leeds", shopGrant("leeds"));
  }
});

test("a proposal to a service that the root lacks is forbidden", async () => {
  const { world, leeds } = await confinedTree();
  const lease = await world.settle(clientOf(leeds).lease());
  const outcome = await world.settle(lease.propose({ service: "ledger", request: { type: "ledger.add" } }));
  expect(outcome).toMatchObject({ refusal: { code: "FORBIDDEN" } });
});

test("a checkpoint in a full quota makes its task dead at once", async () => {
  const { world, hq, leeds } = await confinedTree({ bytesMax: 1_000 });
  const refund = ({ checkpoint }: TaskContext): Promise<string> => checkpoint("pay", () => "x".repeat(2_000));
  await world.settle(tasks(leeds).work({ refund }));
  const { id, result } = await world.settle(tasks(hq).create({ type: "refund" }));
  expect(String(await world.failure(result))).toContain("raise bytesMax");
  expect(await world.settle(tasks(hq).explain(id))).toMatchObject({ state: "dead", attempts: 1 });
});

test.for([
  ["!prices/secret/*", 1],
  ["prices/**", 1],
  ["prices.>", 1],
  ["prices/", 1],
  ["prices/*", 0],
] as const)("the grant %s is logged %i times", async ([name, count]) => {
  const { world, leeds, warnings } = await confinedTree({ reads: [name] });
  await verdictOf(world, stores(leeds).get("prices/tea"));
  expect(warnings.filter(({ message }) => message.includes("nothing can be excluded"))).toHaveLength(count);
});
