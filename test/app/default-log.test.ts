/** Without a logger, one trouble gives one warning. A user's logger still gets every event. */
import { afterEach, expect, test, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type AppOptions, startApp } from "../../src/app.js";
import { loggerFrom } from "../../src/base/logging/logger.js";
import { resolveLogger } from "../../src/base/logging/resolve-logger.js";
import { machineAt } from "../../src/index.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

afterEach(() => void vi.useRealTimers().restoreAllMocks());

/** A busy machine can stall any node. */
function printed(): () => string[] {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const lineOf = ([text, options]: readonly unknown[]): string =>
    `${(options as { code: string }).code} ${String(text)}`;
  return () => warn.mock.calls.map(lineOf).filter((line) => !line.startsWith("node.stalled"));
}

async function crashOnce(options: Partial<AppOptions>): Promise<void> {
  const crash = (): never => {
    throw new Error("no font");
  };
  const children = [{ id: "pdf", machine: createMachine({ on: { render: { actions: crash } } }) }];
  await using app = await startApp({ name: "shop", storage: "memory", children, ...options });
  const child = () => app.node.whichChildren()[0];
  const generation = child()?.generation ?? 0;
  await expect(machineAt(app.node, `${app.node.path}.pdf`).send({ type: "render" })).rejects.toThrow("no font");
  await expect.poll(child).toMatchObject({ state: "running", generation: generation + 1 });
}

test("a crash is printed once", async () => {
  const lines = printed();
  await crashOnce({});
  expect(lines()).toEqual([expect.stringMatching(/^machine.crashed .*no font.*pdf/)]);
});

test("a logger gets each event of a crash", async () => {
  const events: string[] = [];
  const logger = loggerFrom((level) => (fields) => void events.push(`${level} ${(fields as { event: string }).event}`));
  await crashOnce({ logger });
  const expected = ["error machine.crashed", "error node.failed", "warn supervision.restarting"];
  expect(events.filter((event) => expected.includes(event))).toEqual(expected);
});

test("a failure with another cause, and a supervisor that gives up, are printed", () => {
  const lines = printed();
  const log = resolveLogger(undefined);
  log.error({ event: "machine.crashed", path: "a.b", err: new Error("no font") }, "no font");
  log.error({ event: "node.failed", path: "a.b", reason: "disk full" }, "disk full");
  log.warn({ event: "supervision.cooling", path: "a", id: "b", reason: "disk full" }, "cooling");
  expect(lines().map((line) => line.split(" ")[0])).toEqual(["machine.crashed", "node.failed", "supervision.cooling"]);
});

test("a restart of the database is printed when it begins and when it is over", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const lines = printed();
  const actors = ["order", "cart"].map((name) => actorKind(name, createMachine({})));
  const work = { actors, tasks: { mail: () => {} }, workflows: { executors: { pay: () => {} } } };
  await using _ = await startApp({ name: "shop", storage: postgres.connectionString, failoverMs: 60_000, ...work });
  await postgres.restart(2_000);
  await expect.poll(() => lines().at(-1)).toMatch(/the outage is over.* more not printed/);
  expect(lines(), lines().join("\n")).toHaveLength(2);
});

test.for([
  ["failed", 1],
  ["fenced", 2],
] as const)("two kinds whose shards have %s give %i lines", ([cause, count]) => {
  const lines = printed();
  const log = resolveLogger(undefined);
  for (const kind of ["order", "cart"])
    log.warn({ event: "actors.shardLost", path: "a", kind, cause }, `a shard of ${kind} has stopped`);
  expect(lines()).toHaveLength(count);
});

test("a fault that hits many actors does not hide another fault", () => {
  const lines = printed();
  const log = resolveLogger(undefined);
  const fail = (id: string, message: string): void =>
    log.warn({ event: "task.failed", actor: { kind: "user", id } }, message);
  for (const id of ["ann", "bo", "cy", "di", "ed", "flo", "gus"]) fail(id, "the mail server is down");
  fail("hal", "the card was declined");
  expect(lines()).toHaveLength(6);
  expect(lines().at(-1)).toBe("task.failed the card was declined (kind user, id hal)");
});

test("an outage is not called over while a part still fails, and a lasting one or a rejection shows its cause", () => {
  vi.useFakeTimers();
  const lines = printed();
  const log = resolveLogger(undefined);
  const fail = (message: string, code: string): void => {
    const err = Object.assign(new Error(message, { cause: { message, code } }), { code: "STATE_UNAVAILABLE" });
    log.warn({ event: "app.transportError", err }, message);
  };
  log.warn({ event: "transport.disconnected" }, "lost");
  log.error({ event: "actors.storageUnusable", kind: "order" }, "unusable");
  fail("starting up", "57P03");
  fail("wrong password", "28P01");
  log.info({ event: "transport.reconnected" }, "back");
  vi.advanceTimersByTime(30_000);
  fail("refused", "ECONNREFUSED");
  expect(lines()).toEqual([
    "transport.disconnected lost",
    "app.transportError wrong password",
    "actors.storageUnusable unusable (kind order)",
    "app.transportError refused",
  ]);
  log.info({ event: "actors.storageUsable", kind: "order" }, "usable");
  vi.advanceTimersByTime(3_000);
  expect(lines().slice(4)).toEqual([expect.stringMatching(/^actors.storageUsable the outage is over; 2 more/)]);
});
