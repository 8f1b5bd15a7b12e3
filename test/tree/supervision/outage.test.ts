/**
 * A server that everybody needs is away for longer than anybody's patience, and a child crashes meanwhile. Each of its
 * starts failed for want of the server, used up a restart, and in the end the supervisor ended its healthy children.
 */
import { expect, test } from "vitest";
import { DependencyDownError, TransportUnavailableError } from "../../../src/index.js";
import { isDependencyDown } from "../../../src/tree/supervision/exit.js";
import { states, World } from "../node/kit.js";
import { family, type FamilyOptions, only } from "./kit.js";

const IDS = ["a", "b", "c"] as const;

/** Cuts everybody off for a time, kills one child meanwhile, and has nobody start until the server is back. */
async function outage(options: FamilyOptions & { readonly fault: Error; readonly isCutOff?: boolean }) {
  const { fault, isCutOff = true, ...rest } = options;
  const world = new World();
  const limits = { recoveryTimeoutMs: 5_000, initTimeoutMs: 5_000 };
  const { shop, of, decisions } = family(world, IDS, { child: { host: {} }, ...limits, ...rest });
  await world.up(shop);
  const entered = states(shop);
  const epochs = (): readonly string[] => IDS.map((id) => of(id).latest.epoch);
  const before = epochs();
  const processes = [world.processOf(shop), ...IDS.map((id) => of(id).process)];
  if (isCutOff) for (const process of processes) process.disconnect();
  for (const id of IDS) of(id).fault = fault;
  await world.run(300);
  of("c").process.kill();
  await world.run(120_000);
  for (const id of IDS) of(id).fault = null;
  for (const process of processes) process.reconnect();
  await world.until(() => shop.state === "SYNCHRONIZED", "the third child comes back with the server", 5_000);
  return { of, decisions, before, after: epochs(), entered };
}

const refused = Object.assign(new Error("connect ECONNREFUSED 127.0.0.1:5432"), { code: "ECONNREFUSED" });

test.each([
  ["our transport's error", new TransportUnavailableError("nats://127.0.0.1", refused)],
  ["another client's error", new Error("no session", { cause: refused })],
  ["a program's error that says nothing", new Error("exit code 1")],
])("nobody ends for it, and no restart is spent beyond that of the crash: %s", async (_name, fault) => {
  const { before, after, decisions, entered } = await outage({ fault });
  expect(after.slice(0, 2)).toEqual(before.slice(0, 2));
  expect(entered).toEqual(["DEGRADED", "SYNCHRONIZED"]);
  expect(only(decisions, "escalated")).toEqual([]);
  const [crash, ...starts] = only(decisions, "restarting");
  expect(crash).toMatchObject({ id: "c", exit: "failed", budgetLeft: { child: 2 } });
  expect(starts.length).toBeGreaterThan(3);
  expect(new Set(starts.map(({ id, exit }) => `${id} ${exit}`))).toEqual(new Set(["c dependencyDown"]));
});

test("an initialization that is cut off goes on with the server, however long that takes", async () => {
  const world = new World();
  const { shop, of } = family(world, IDS, { child: { host: { startMs: 200 } }, initTimeoutMs: 5_000 });
  const entered = states(shop);
  await shop.start();
  await world.run(100);
  world.processOf(shop).disconnect();
  await world.run(120_000);
  world.processOf(shop).reconnect();
  await world.until(() => shop.state === "SYNCHRONIZED", "the node is complete", 5_000);
  expect(entered).toEqual(["CONNECTING", "SYNCHRONIZED"]);
  expect(IDS.map((id) => of(id).attempts)).toEqual([1, 1, 1]);
});

test("siblings that are started again with it come back as soon", async () => {
  const { of } = await outage({ fault: refused, supervision: { strategy: "one_for_all" } });
  expect(IDS.map((id) => of(id).latest.state)).toEqual(IDS.map(() => "SYNCHRONIZED"));
});

test("without an outage of ours, an error that says nothing is the child's own", async () => {
  await expect(outage({ fault: new Error("exit code 1"), isCutOff: false })).rejects.toThrow("comes back");
});

test.each([
  [new DependencyDownError("no database"), true],
  [new TransportUnavailableError("nats://127.0.0.1", refused), true],
  [new Error("cannot load", { cause: new Error("cannot read", { cause: refused }) }), true],
  [{ code: "CONNECTION_REFUSED" }, true],
  [new Error("a bug"), false],
  ["ECONNREFUSED", false],
  [null, false],
  // The server is there.
  [
    new TransportUnavailableError("nats://127.0.0.1", Object.assign(new Error("no"), { name: "AuthorizationError" })),
    false,
  ],
])("%s is a dependency that is down: %s", (error, expected) => {
  expect(isDependencyDown(error)).toBe(expected);
});

test("an error that is its own cause has an end", () => {
  const error = new Error("a circle");
  error.cause = error;
  expect(isDependencyDown(error)).toBe(false);
});
