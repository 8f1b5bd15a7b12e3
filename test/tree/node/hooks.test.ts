/** What a node opens at its start and closes at its end: in which order, within which time, and whatever goes wrong. */
import { describe, expect, test } from "vitest";
import {
  type CommandError,
  createNode,
  DependencyDownError,
  type HandlerContext,
  type Hook,
  memoryTransport,
  type Node,
  NodeNotStartedError,
  WaitTimeoutError,
} from "../../../src/index.js";
import { forever, gate, logbook, pair, World } from "./kit.js";

/** Hooks that note that they were called. */
function notes(): { readonly told: string[]; readonly note: (text: string) => Hook } {
  const told: string[] = [];
  return { told, note: (text) => () => void told.push(text) };
}

/** Takes virtual time. */
function lasting(world: World, ms: number, then: () => void = () => {}): Hook {
  return () =>
    new Promise<void>((resolve) => {
      world.clock.setTimeout(() => {
        then();
        resolve();
      }, ms);
    });
}

describe("the order", () => {
  test("opened one after the other before the node takes part, closed in reverse before it is over", async () => {
    const world = new World();
    const { told, note } = notes();
    const shop = world.node({ path: "shop" });
    for (const name of ["database", "cache"]) {
      shop.onStart(
        name,
        lasting(world, 100, () => {
          told.push(`open ${name} ${shop.state} ${shop.epoch}`);
          shop.onStop(
            name,
            lasting(world, 100, () => told.push(`close ${name}`)),
          );
        }),
      );
    }
    void shop.ended.then(() => told.push("ended"));
    await world.settle(shop.start());
    await world.up(shop);
    shop.onStop("late", note("close late"));
    await world.settle(shop.stop().then(() => told.push("stopped")));
    expect(told).toEqual([
      "open database DISCONNECTED ",
      "open cache DISCONNECTED ",
      "close late",
      "close cache",
      "close database",
      "ended",
      "stopped",
    ]);
    expect(world.clock.pending).toBe(0);
  });

  test("after handlers and the children below; the parent hears last that the node has left", async () => {
    const world = new World();
    const ends = gate();
    const { told, note } = notes();
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    const work = (): Promise<void> => ends.opened.then(() => void told.push("handler"));
    const a = world.node({ path: "shop.a", children: [{ id: "x" }], commands: { work } });
    const x = world.node({ path: "shop.a.x" });
    await world.up(shop, a, x);
    x.onStop("x", note("x"));
    a.onStop("a", note("a"));
    a.onStop("link", () => void told.push(`parent sees ${shop.child("a")?.link}`));
    const answer = shop.command("a", "work");
    await world.run(100);
    const over = a.shutdownTree();
    await world.run(100);
    expect(told).toEqual(["x"]);
    ends.open();
    await world.settle(Promise.all([over, answer]));
    expect([told, shop.child("a")?.link]).toEqual([["x", "handler", "parent sees alive", "a"], "left"]);
  });

  test("what was taken back is not called", async () => {
    const world = new World();
    const { told, note } = notes();
    const shop = world.node({ path: "shop" });
    shop.onStart("start", note("start"))();
    const forget = shop.onStop("stop", note("stop"));
    shop.onStop("other", note("other"));
    forget();
    forget();
    await world.up(shop);
    await world.end(shop);
    expect(told).toEqual(["other"]);
  });
});

test("a hook of a node that leaves in order can call whoever is still there, and itself no more", async () => {
  const world = new World();
  const see = (_: unknown, { path }: HandlerContext): string => path;
  const served = { commands: { see }, requests: { see } };
  const shop = world.node({ path: "shop", children: [{ id: "a" }, { id: "b" }], ...served });
  const a = world.node({ path: "shop.a", children: [{ id: "x" }], ...served });
  const [b, x] = ["shop.b", "shop.a.x"].map((path) => world.node({ path, ...served })) as [Node, Node];
  await world.up(shop, a, b, x);
  const ask = async (): Promise<unknown[]> => {
    const answers: unknown[] = [];
    const calls = [() => a.call("shop.a", "see"), () => a.command("x", "see"), () => a.call("shop.b", "see")];
    for (const call of calls) answers.push(await call().catch(({ code }: CommandError) => code));
    return answers;
  };
  expect(await world.settle(ask())).toEqual(["shop.a", "shop.a.x", "shop.b"]);
  let answers: unknown[] = [];
  a.onStop("place", async () => void (answers = await ask()));
  const sinceMs = world.nowMs;
  await world.settle(a.stop({ timeoutMs: 8_000 }));
  expect(answers).toEqual(["DRAINING", "shop.a.x", "shop.b"]);
  expect(world.nowMs - sinceMs).toBeLessThan(1_000);
});

test("a hook of a node that leaves in order can ask its parent, and tell it something", async () => {
  const world = new World();
  const saved: unknown[] = [];
  const save = (input: number): string => (saved.push(input), "saved");
  const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { save } });
  const a = world.node({ path: "shop.a" });
  await world.up(shop, a);
  shop.on("child.reported", ({ data }) => saved.push(data));
  a.onStop("place", async () => {
    saved.push(await a.request("save", 17));
    a.report("bye");
  });
  await world.settle(a.stop());
  expect(saved).toEqual([17, "saved", "bye"]);
});

describe("whatever ends the node, its hooks are called once, before it is over:", () => {
  const ways: readonly (readonly [reason: string, end: (world: World, shop: Node, a: Node) => unknown])[] = [
    ["stopped", (_, __, a) => a.stop()],
    ["shutdown", (_, __, a) => a.shutdownTree()],
    ["shutdown", (_, shop) => shop.shutdownTree()],
    ["failed", (_, __, a) => a.fail("it is broken")],
    ["dependencyDown", (_, __, a) => a.fail("no database", { dependencyDown: true })],
    ["fenced", (world) => world.node({ path: "shop.a" }).start()],
  ];

  test.each(ways)("%s", async (reason, end) => {
    const world = new World();
    const { told, note } = notes();
    const shop = world.node({ path: "shop", children: [{ id: "a" }], handoverMs: 0 });
    const { logger } = logbook();
    const a = world.node({ path: "shop.a", onFailed: "end", logger });
    a.onStop("last", note("last"));
    a.onStop(
      "first",
      lasting(world, 200, () => told.push("first")),
    );
    void a.ended.then((why) => told.push(why));
    await world.up(shop, a);
    void end(world, shop, a);
    await world.settle(a.ended);
    await world.run(10_000);
    expect(told).toEqual(["first", "last", reason]);
  });

  test("transportClosed", async () => {
    const world = new World();
    const { told, note } = notes();
    const { clock, random } = world;
    const transport = memoryTransport({ clock });
    const shop = createNode({ path: "shop", transport, clock, random, logger: logbook().logger });
    shop.onStop("database", note("database"));
    void shop.ended.then((why) => told.push(why));
    await world.up(shop);
    await transport.close();
    await world.settle(shop.ended);
    expect(told).toEqual(["database", "transportClosed"]);
  });

  test("one that recovers after FAILED keeps what it opened", async () => {
    const world = new World();
    const { told, note } = notes();
    const shop = world.node({ path: "shop" });
    shop.onStart("start", note("start"));
    shop.onStop("stop", note("stop"));
    await world.up(shop);
    shop.fail("for a while");
    await world.until(() => shop.state === "FAILED");
    await world.until(() => shop.state === "SYNCHRONIZED");
    expect(told).toEqual(["start"]);
    await world.end(shop);
    expect(told).toEqual(["start", "stop"]);
  });
});

describe("the time", () => {
  test("one that hangs is given up after its share, and named; the next one is called, all by the deadline", async () => {
    const world = new World();
    const { lines, logger } = logbook();
    const { told, note } = notes();
    const shop = world.node({ path: "shop", logger });
    await world.up(shop);
    shop.onStop("database", note("database"));
    const signals: AbortSignal[] = [];
    shop.onStop("cache", ({ signal }) => (signals.push(signal), forever()));
    const startedAtMs = world.nowMs;
    await world.settle(shop.stop({ timeoutMs: 10_000 }), 5_100);
    expect(world.nowMs - startedAtMs).toBeGreaterThan(4_000);
    expect(told).toEqual(["database"]);
    expect(signals[0]?.reason).toBeInstanceOf(WaitTimeoutError);
    expect(String(signals[0]?.reason)).toContain("raise shutdownTimeoutMs");
    expect(lines.filter(({ event }) => event === "user.failed")).toMatchObject([{ what: "the hook cache" }]);
    expect(world.clock.pending).toBe(0);
  });

  test("one that throws, at once or later, is logged with its stack; the others are called", async () => {
    const world = new World();
    const { lines, logger } = logbook();
    const { told, note } = notes();
    const shop = world.node({ path: "shop", logger });
    await world.up(shop);
    const bug = new Error("a bug");
    shop.onStop("database", note("database"));
    shop.onStop("cache", () => Promise.reject(bug));
    shop.onStop("server", () => {
      throw bug;
    });
    await world.end(shop);
    expect(told).toEqual(["database"]);
    const failures = lines.filter(({ event }) => event === "user.failed");
    expect(failures.map(({ what, err }) => [what, err])).toEqual([
      ["the hook server", bug],
      ["the hook cache", bug],
    ]);
  });

  test("handlers that never end leave a quarter of it to the hooks", async () => {
    const world = new World();
    const { shop, child } = await pair(world, { hang: forever });
    const { told } = notes();
    child.onStop(
      "database",
      lasting(world, 2_000, () => told.push("closed")),
    );
    void shop.tryCommand("a", "hang");
    await world.run(100);
    await world.settle(child.stop({ timeoutMs: 10_000 }), 10_060);
    expect(told).toEqual(["closed"]);
  });

  test("a shorter deadline counts for the hook that runs", async () => {
    const world = new World();
    const { logger } = logbook();
    const shop = world.node({ path: "shop", logger });
    await world.up(shop);
    shop.onStop("database", forever);
    void shop.stop({ timeoutMs: 60_000 });
    await world.run(1_000);
    await world.settle(shop.stop({ timeoutMs: 1_000 }), 1_060);
    expect(await shop.ended).toBe("stopped");
  });

  test("one that is given when the end has begun, or is over, is called as well", async () => {
    const world = new World();
    const { told, note } = notes();
    const ends = gate();
    const { shop, child } = await pair(world, { work: () => ends.opened });
    const answer = shop.command("a", "work");
    await world.run(100);
    const stopped = child.stop();
    child.onStop(
      "late",
      lasting(world, 100, () => told.push("late")),
    );
    ends.open();
    await world.settle(Promise.all([answer, stopped]));
    child.onStop("too late", note("too late"));
    expect(told).toEqual(["late", "too late"]);
    await world.run(1);
    expect(world.processOf(child).subscriptions).toBe(0);
  });

  test("without any left they have half a second", async () => {
    const world = new World();
    const { told } = notes();
    const shop = world.node({ path: "shop" });
    await world.up(shop);
    for (const name of ["database", "cache"]) {
      shop.onStop(
        name,
        lasting(world, 200, () => told.push(name)),
      );
    }
    await world.settle(shop.stop({ timeoutMs: 1 }), 410);
    expect(told).toEqual(["cache", "database"]);
  });

  test("while a hook takes long, the parent knows that the node lives", async () => {
    const world = new World();
    const { shop, child } = await pair(world, {});
    child.onStop("queue", lasting(world, 40_000));
    const stopped = child.stop({ timeoutMs: 60_000 });
    await world.run(39_000);
    expect(shop.child("a")?.link).toBe("alive");
    await world.settle(stopped, 2_000);
    expect(shop.child("a")?.link).toBe("left");
  });
});

describe("a start", () => {
  test("that fails half way closes what was open, names the hook, and ends the node", async () => {
    const world = new World();
    const { told, note } = notes();
    const shop = world.node({ path: "shop" });
    const cause = new Error("wrong password");
    shop.onStart("database", () => void shop.onStop("database", note("close database")));
    shop.onStart("cache", () => Promise.reject(cause));
    shop.onStart("server", note("open server"));
    const error = await world.failure(shop.start());
    expect(error).toBeInstanceOf(NodeNotStartedError);
    expect(error).toMatchObject({ code: "NODE_NOT_STARTED", path: "shop", hook: "cache", cause });
    expect([told, await shop.ended]).toEqual([["close database"], "failed"]);
    expect(await world.failure(shop.start())).toMatchObject({ code: "WRONG_STATE" });
    expect([world.wire.length, world.clock.pending]).toEqual([0, 0]);
  });

  test("that lacks a dependency says so", async () => {
    const world = new World();
    const shop = world.node({ path: "shop" });
    shop.onStart("database", () => Promise.reject(new DependencyDownError("the database is away")));
    await world.failure(shop.start());
    expect(await shop.ended).toBe("dependencyDown");
  });

  test("that is stopped aborts the hook, waits for it, and closes what it opens", async () => {
    const world = new World();
    const { told, note } = notes();
    const shop = world.node({ path: "shop" });
    shop.onStop("always", note("close always"));
    shop.onStart("database", async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      told.push("aborted");
      shop.onStop("database", note("close database"));
    });
    shop.onStart("cache", note("open cache"));
    const starting = shop.start();
    await world.run(100);
    await world.settle(shop.stop(), 1);
    await world.settle(starting, 1);
    expect(told).toEqual(["aborted", "close database", "close always"]);
    expect([await shop.ended, world.wire.length, world.clock.pending]).toEqual(["stopped", 0, 0]);
  });

  test("whose hook heeds nothing is given up, and what it opens later is closed at once", async () => {
    const world = new World();
    const { told, note } = notes();
    const { logger } = logbook();
    const opens = gate();
    const shop = world.node({ path: "shop", logger });
    shop.onStart("database", async () => {
      await opens.opened;
      shop.onStop("database", note("close database"));
    });
    const starting = shop.start();
    await world.run(100);
    await world.settle(Promise.all([shop.stop({ timeoutMs: 2_000 }), starting]), 2_010);
    expect(told).toEqual([]);
    opens.open();
    await world.run(1);
    expect([told, world.clock.pending]).toEqual([["close database"], 0]);
  });

  test("calls its hooks once, also when the epoch store fails and it is tried again", async () => {
    const world = new World();
    const { told, note } = notes();
    const answers = [() => Promise.reject(new Error("no disk")), () => 7];
    const shop = world.node({ path: "shop", epochStore: { next: () => answers.shift()?.() ?? 0 } });
    shop.onStart("database", note("open database"));
    await world.failure(shop.start());
    await world.up(shop);
    expect([told, shop.epoch]).toEqual([["open database"], expect.stringMatching(/7$/)]);
    await world.end(shop);
  });

  test("that is over takes no further hook; wrong ones are refused at the call", async () => {
    const world = new World();
    const shop = world.node({ path: "shop" });
    expect(() => shop.onStart("", () => {})).toThrow(/^name must be/);
    expect(() => shop.onStop("database", undefined as unknown as Hook)).toThrow(/^hook must be a function/);
    await world.up(shop);
    expect(() => shop.onStart("database", () => {})).toThrow(/^node shop has started/);
    await world.end(shop);
  });
});
