/** What the option `telemetry` hears, in virtual time. */
import { expect, test } from "vitest";
import { type Activity, type ActivityEnd, type Commands, memoryLog, type Telemetry } from "../../../src/index.js";
import { tasks } from "../../../src/services.js";
import { counter, forever, gate, World } from "../../tree/node/kit.js";
import { collectUncaught } from "../../support/uncaught.js";
import { measuredTree } from "./kit.js";

function listener() {
  const ended: (Activity & ActivityEnd & { readonly durationMs: number })[] = [];
  const telemetry: Telemetry = {
    begin: (activity) => ({
      meta: { via: `${activity.meta?.["via"] ?? ""}/${activity.kind}` },
      end: (end, durationMs) => void ended.push({ ...activity, ...end, durationMs }),
    }),
  };
  return { telemetry, heard: (name: string) => ended.filter((each) => each.name === name) };
}

const headers: Commands = { headers: (_, { meta }) => meta };

test("it hears a call at both ends, and how long it was queued", async () => {
  const [{ telemetry, heard }, { opened, open }] = [listener(), gate()];
  const { world, shop } = await measuredTree(telemetry, { commands: { wait: () => opened }, concurrency: 1 });
  const both = Promise.all([shop.command("a", "wait"), shop.command("a", "wait")]);
  await world.run(300);
  open();
  await world.settle(both);
  const call = { kind: "call", path: "shop", about: "shop.a", status: "completed", durationMs: 300 };
  expect(heard("wait")).toMatchObject([
    { kind: "handler", path: "shop.a", about: "shop", queuedMs: 0, durationMs: 300 },
    { kind: "handler", queuedMs: 300, durationMs: 0 },
    call,
    call,
  ]);
});

test("a handler that never returns ends with its deadline, a refused call at once", async () => {
  const { telemetry, heard } = listener();
  const { world, shop } = await measuredTree(telemetry, { commands: { hang: forever } });
  await world.failure(shop.command("a", "hang", null, { timeoutMs: 100 }));
  await world.failure(shop.command("a", "unknown"));
  expect(heard("hang").map(({ status }) => status)).toEqual(["timedOut", "timedOut"]);
  expect(heard("unknown")).toMatchObject([{ kind: "call", status: "notStarted", code: "UNKNOWN_COMMAND" }]);
});

test("its headers join the caller's, and are left out where they would not fit", async () => {
  const { world, shop } = await measuredTree(listener().telemetry, { commands: headers });
  const send = (meta: Record<string, string>) => world.settle(shop.command("a", "headers", null, { meta }));
  expect(await send({ tenant: "t" })).toEqual({ tenant: "t", via: "/call/handler" });
  const full = Object.fromEntries(Array.from({ length: 32 }, (_, place) => [`h${place}`, ""]));
  expect(await send(full)).toEqual(full);
});

test("headers that are too large for a message or a task fail neither", async () => {
  const meta = { large: "x".repeat(2_000_000) };
  const telemetry: Telemetry = { begin: ({ kind }) => (kind === "call" || kind === "taskCreation" ? { meta } : {}) };
  const { world, shop, a } = await measuredTree(telemetry, { commands: headers });
  expect(await world.settle(shop.command("a", "headers"))).toBeNull();
  await world.settle(tasks(a).work({ headers: (task) => task.meta }));
  expect(await world.settle((await world.settle(tasks(shop).create({ type: "headers" }))).result)).toBeNull();
  await expect(tasks(shop).create({ type: "headers", meta })).rejects.toMatchObject({ option: "meta" });
});

test("a fan-out is one activity, which tells of a target that failed", async () => {
  const { telemetry, heard } = listener();
  const { world, shop } = await measuredTree(telemetry, { commands: headers });
  await world.settle(shop.fanOut(["a", "nobody"], "headers").outcomes);
  expect(heard("headers")).toMatchObject([{ meta: { via: "/fanOut" } }, { kind: "fanOut", code: "UNKNOWN_CHILD" }]);
});

test("each attempt at a task has its own wait and end, also when it is claimed by hand", async () => {
  const { telemetry, heard } = listener();
  const { world, shop, a } = await measuredTree(telemetry);
  await world.settle(tasks(shop).create({ type: "job", delayMs: 1_000, retry: { initialDelayMs: 500 } }));
  await world.run(3_000);
  const worker = await world.settle(tasks(a).work({}, { types: ["job"] }));
  await world.settle((await world.settle(worker.next())).fail(new Error("no paper")));
  await world.run(700);
  await world.settle((await world.settle(worker.next())).complete());
  expect(heard("job")).toMatchObject([
    { kind: "taskCreation" },
    { attempt: 1, queuedMs: 2_000, status: "failed", message: "no paper", meta: { via: "/taskCreation" } },
    { attempt: 2, queuedMs: 200, status: "completed" },
  ]);
});

function boom(): never {
  throw new Error("boom");
}

test.for<readonly [string, Telemetry, boolean]>([
  ["attach throws", { attach: boom }, true],
  ["begin throws", { begin: boom }, true],
  ["begin rejects", { begin: (async () => boom()) as never }, true],
  ["run throws", { begin: () => ({ run: boom }) }, true],
  ["end throws", { begin: () => ({ end: boom }) }, true],
  ["run forgets the work", { begin: () => ({ run: () => {} }) }, false],
  ["run does it twice", { begin: () => ({ run: (work) => [work, work].forEach((each) => each()) }) }, false],
])("%s: the work is done once, and the next telemetry hears of it", async ([, broken, warns]) => {
  const [{ telemetry, heard }, { count, ran }] = [listener(), counter()];
  const surfaced = await collectUncaught(async () => {
    const { world, shop } = await measuredTree([broken, telemetry], { commands: { count } });
    expect(await world.settle(shop.command("a", "count"))).toBe(1);
  });
  expect([ran(), heard("count").length, surfaced.length > 0]).toEqual([1, 2, warns]);
});

test.for([null, {}, { begin: 1 }, memoryLog])("%o is refused", (telemetry) => {
  expect(() => new World().node({ path: "shop", telemetry: telemetry as never })).toThrow(/^telemetry must be/);
});
