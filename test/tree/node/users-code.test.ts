/** What users give a node may throw, reject or make no sense: the node works, ends, and says what went wrong. */
import { once } from "node:events";
import { describe, expect, test } from "vitest";
import {
  type Clock,
  createNode,
  type HandlerContext,
  type Logger,
  memoryTransport,
  type NodeOptions,
  type Starter,
} from "../../../src/index.js";
import { collectUncaught } from "../../support/uncaught.js";
import { logbook, pair, record, World } from "./kit.js";

/** Throws when it is looked at. */
function revoked(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

const unreadable = {
  get message(): string {
    throw new Error("do not look");
  },
  get code(): string {
    throw new Error("do not look");
  },
};

/** A logger of which each line comes to this. */
function loggerOf(write: () => unknown): Logger {
  return { debug: write, info: write, warn: write, error: write };
}

describe("a logger", () => {
  const full = new Error("ENOSPC");
  const broken: readonly (readonly [string, () => unknown])[] = [
    [
      "throws",
      () => {
        throw full;
      },
    ],
    ["rejects", () => Promise.reject(full)],
  ];

  // Nodes could not be stopped any more, and the process ended with a timer's line.
  test.each(broken)("that %s is told of once, and the node works and stops", async (_, write) => {
    const world = new World();
    let ended = "";
    const surfaced = await collectUncaught(async () => {
      const { shop, child } = await pair(world, { hello: () => "hello" }, { logger: loggerOf(write) });
      expect(await world.settle(shop.command("a", "hello"))).toBe("hello");
      await world.end(child, shop);
      ended = await child.ended;
    });
    expect([ended, surfaced]).toEqual(["stopped", [full]]);
  });
});

describe("a listener", () => {
  test("that throws or rejects is told of in the log", async () => {
    const world = new World();
    const { lines, logger } = logbook();
    const bug = new Error("a listener's bug");
    const shop = world.node({ path: "shop", logger });
    shop.on("state.changed", () => {
      throw bug;
    });
    shop.on("state.changed", async () => Promise.reject(bug));
    await world.up(shop);
    const told = lines.filter(({ event }) => event === "user.failed");
    expect(told.map(({ err }) => err)).toEqual([bug, bug, bug, bug]);
    expect(told[0]).toMatchObject({ path: "shop", what: "a listener of state.changed" });
  });

  test("that is no function is refused at once", () => {
    const shop = createNode({ path: "shop", transport: memoryTransport() });
    expect(() => shop.on("state.changed", undefined as unknown as () => void)).toThrow("listener must be a function");
  });

  test("of progress harms no call", async () => {
    const world = new World();
    const { shop } = await pair(world, { work: (_: unknown, { progress }) => progress(1) });
    const surfaced = await collectUncaught(async () => {
      const onProgress = (): never => {
        throw new Error("a bar's bug");
      };
      await world.settle(shop.command("a", "work", {}, { onProgress }));
      await world.run(10);
    });
    expect(surfaced).toEqual([new Error("a bar's bug")]);
  });
});

describe("a handler", () => {
  test("that fails is logged where it ran, once, with the stack that names the line", async () => {
    const world = new World();
    const { lines, logger } = logbook();
    const buggy = (): unknown => (undefined as unknown as { readonly foo: number }).foo;
    const { shop } = await pair(world, { buggy }, { logger });
    const outcome = await world.settle(shop.tryCommand("a", "buggy"));
    const told = lines.filter(({ err }) => err !== undefined);
    expect(told).toMatchObject([{ event: "handler.failed", name: "buggy", commandId: outcome.commandId }]);
    expect((told[0]?.err as Error | undefined)?.stack).toMatch(/at buggy .*users-code\.test/);
  });

  // The error was looked at where nobody caught what that throws: the process ended, and the caller waited.
  test.each([
    ["a revoked proxy", revoked()],
    ["an object without a prototype", Object.create(null) as object],
    ["an error that cannot be read", unreadable],
    ["nothing", undefined],
    ["a symbol", Symbol("odd")],
  ])("that throws %s has failed", async (_, thrown) => {
    const world = new World();
    const odd = (): never => {
      throw thrown;
    };
    const { shop } = await pair(world, { odd, later: async () => odd() });
    for (const name of ["odd", "later"]) {
      const outcome = await world.settle(shop.tryCommand("a", name), 1_000);
      expect(outcome).toMatchObject({ status: "failed", error: { code: "HANDLER_FAILED" } });
    }
  });

  // oxlint-disable-next-line unicorn/no-thenable -- what is tested
  const thenable = (then: PropertyDescriptor) => (): object => Object.defineProperties({}, { then });
  const fail = (): never => {
    throw unreadable;
  };
  test.each([
    ["a revoked proxy", revoked],
    ["a thenable that throws", thenable({ value: fail })],
    ["an object whose `then` throws", thenable({ get: fail })],
    ["a value with a getter that throws", () => Object.defineProperty({}, "price", { enumerable: true, get: fail })],
  ])("that returns %s has failed", async (_, result) => {
    const world = new World();
    const { shop } = await pair(world, { odd: result });
    expect(await world.settle(shop.tryCommand("a", "odd"), 1_000)).toMatchObject({ status: "failed" });
  });
});

test("a list whose iterator throws is the affair of the call that was given it", async () => {
  const world = new World();
  const fail = (): never => {
    throw new Error("do not iterate");
  };
  const listOf = <Item>(item: Item): Item[] => Object.assign([item], { [Symbol.iterator]: fail });
  const { shop } = await pair(world, { echo: (input) => input, list: () => listOf(1) });
  expect(await world.settle(shop.command("a", "echo", listOf(1)))).toEqual([1]);
  expect(await world.settle(shop.command("a", "list"))).toEqual([1]);
  expect(() => shop.fanOut(listOf("a"), "echo")).toThrow("do not iterate");
  await world.settle(shop.stop(), 1_000);
});

// Node ends the process when a listener at an AbortSignal throws.
test("an abort listener of a handler harms nobody when it throws, and is forgotten when it is removed", async () => {
  const world = new World();
  const bug = new Error("a listener's bug");
  const heard: string[] = [];
  const slow = (_: unknown, { signal }: HandlerContext): Promise<never> => {
    const removed = (): void => void heard.push("removed");
    signal.addEventListener("abort", () => {
      throw bug;
    });
    signal.addEventListener("abort", removed);
    signal.removeEventListener("abort", removed);
    signal.addEventListener("abort", { handleEvent: ({ type }: Event) => void heard.push(type) });
    return once(new EventTarget(), "never", { signal }).catch((error: Error) =>
      heard.push(error.name),
    ) as Promise<never>;
  };
  const { shop } = await pair(world, { slow });
  const surfaced = await collectUncaught(async () => {
    expect(await world.settle(shop.tryCommand("a", "slow", {}, { timeoutMs: 100 }))).toMatchObject({
      status: "timedOut",
    });
    await world.run(1_000);
  });
  expect([heard, surfaced]).toEqual([["abort", "AbortError"], [bug]]);
});

describe("long and odd texts", () => {
  const texts = ["y".repeat(2_000_000), "\u{1F333}".repeat(5_000), "\uD800", ""];

  // The frame that told them exceeded the transport, or what its receiver reads.
  test.each(texts)("a start that fails with such a message fails its node, and the parent knows", async (text) => {
    const world = new World();
    const root = world.node({ path: "root", children: [{ id: "shop" }] });
    const start = (): never => {
      throw new Error(text);
    };
    const supervision: NodeOptions["supervision"] = { childIntensity: 0 };
    const shop = world.node({ path: "root.shop", onFailed: "end", supervision, children: [{ id: "k", start }] });
    const links = record(root, "child.changed");
    await Promise.all([root.start(), shop.start()]);
    expect(await world.settle(shop.ended, 5_000)).toBe("failed");
    await world.run(10);
    expect(links.map(({ state }) => state)).toEqual(["opening", "failed"]);
    expect(root.status.dropped).toEqual({});
  });

  test.each(texts)("a handler that fails with such a message has failed", async (text) => {
    const world = new World();
    const fail = (): never => {
      throw Object.assign(new Error(text), { code: text });
    };
    const { shop } = await pair(world, { fail });
    expect(await world.settle(shop.tryCommand("a", "fail"), 1_000)).toMatchObject({ status: "failed" });
  });
});

// Deadlines lay an hour ahead: the node could not be stopped.
test("a clock that goes back leaves deadlines where they were", async () => {
  const world = new World();
  const process = world.process();
  const { clock } = process;
  let backMs = 0;
  const odd: Clock = {
    now: () => clock.now() - backMs,
    wallNow: () => clock.wallNow(),
    setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
    clearTimeout: (timer) => clock.clearTimeout(timer),
    defer: (callback) => clock.defer(callback),
  };
  const commands = { forever: () => new Promise(() => {}) };
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const a = createNode({ path: "shop.a", transport: process.transport, clock: odd, random: world.random, commands });
  await world.up(shop, a);
  const outcome = shop.tryCommand("a", "forever", {}, { timeoutMs: 100_000 });
  await world.run(100);
  const stopped = a.stop({ timeoutMs: 1_000 });
  await world.run(100);
  backMs = 3_600_000;
  await world.settle(stopped, 2_000);
  expect(await world.settle(outcome, 1_000)).toMatchObject({ status: "unknown" });
});

test("a start that fails is logged once for each attempt, with the stack that names the line", async () => {
  const world = new World();
  const { lines, logger } = logbook();
  const buggyStart = (): never => {
    throw new Error("no index");
  };
  const supervision = { childIntensity: 0 };
  const children = [{ id: "a", start: buggyStart }];
  const shop = world.node({ path: "shop", logger, onFailed: "end", supervision, children });
  await shop.start();
  await world.settle(shop.ended, 5_000);
  const told = lines.filter(({ err }) => err !== undefined);
  expect(told).toMatchObject([{ event: "child.crashed", path: "shop.a" }]);
  expect((told[0]?.err as Error | undefined)?.stack).toMatch(/at buggyStart .*users-code\.test/);
});

describe("a starter", () => {
  const odd: readonly (readonly [string, () => unknown])[] = [
    ["resolves with nothing", () => undefined],
    ["tells no exit", () => ({ exited: Promise.resolve(), stop() {}, kill() {} })],
    ["tells its exit by a rejection", () => ({ exited: Promise.reject(revoked()), stop() {}, kill() {} })],
  ];
  test.each(odd)("that %s has failed to start its child", async (_, started) => {
    const world = new World();
    const start = { start: async () => started() } as unknown as Starter;
    const supervision = { childIntensity: 0 };
    const shop = world.node({ path: "shop", onFailed: "end", supervision, children: [{ id: "a", start }] });
    await shop.start();
    expect(await world.settle(shop.ended, 5_000)).toBe("failed");
  });

  test("that throws when it is to end a child does not hold up the node", async () => {
    const world = new World();
    const bug = new Error("a starter's bug");
    const fail = (): never => {
      throw bug;
    };
    const start = {
      start: async () => ({ exited: new Promise(() => {}), stop: fail, kill: fail }),
    } as unknown as Starter;
    const surfaced = await collectUncaught(async () => {
      const shop = world.node({ path: "shop", children: [{ id: "a", start }] });
      await shop.start();
      await world.run(10);
      await world.settle(shop.stop({ timeoutMs: 1_000 }), 5_000);
      expect(await world.settle(shop.ended, 15_000)).toBe("stopped");
    });
    expect(new Set(surfaced)).toEqual(new Set([bug]));
  });
});
