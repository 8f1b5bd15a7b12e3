/** What a node that stops or drains waits for: its own calls, handlers that wait for it in turn, requests from below. */
import { describe, expect, test } from "vitest";
import type { Commands, Node } from "../../../src/index.js";
import { forever, gate, pair, World } from "./kit.js";

/** Ends after a while. */
function after<T>(world: World, ms: number, value: T): Promise<T> {
  return new Promise((resolve) => world.clock.setTimeout(() => resolve(value), ms));
}

// They were cut as unknown, although their answers were on the way.
describe("own calls that are under way", () => {
  const ways: Record<string, (node: Node) => Promise<unknown>> = {
    command: (node) => node.command("a", "work"),
    "fan-out by one message": (node) => node.fanOut("*", "work").outcomes.then(([first]) => first),
    "fan-out by a message each": (node) => node.fanOut(["a", "b"], "work").outcomes.then(([first]) => first),
  };

  test.each(Object.keys(ways))("a stop and a drain wait for a %s", async (way) => {
    for (const how of ["stop", "shutdownTree", "drain"] as const) {
      const world = new World();
      const commands: Commands = { work: () => after(world, 2_000, "done") };
      const shop = world.node({ path: "shop", children: [{ id: "a" }, { id: "b" }] });
      await world.up(shop, world.node({ path: "shop.a", commands }), world.node({ path: "shop.b", commands }));
      const answer = ways[way]?.(shop);
      await world.run(100);
      const ended = shop[how]();
      expect(await world.settle(answer as Promise<unknown>, 2_000)).toEqual(
        way === "command" ? "done" : expect.objectContaining({ status: "completed", value: "done" }),
      );
      await world.settle(ended, 100);
    }
  });

  test("a stop waits for a request", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", requests: { ask: () => after(world, 2_000, "done") } });
    const a = world.node({ path: "shop.a" });
    await world.up(shop, a);
    const answer = a.request("ask");
    await world.run(100);
    const stopped = a.stop();
    expect(await world.settle(answer, 2_000)).toBe("done");
    await world.settle(stopped, 100);
  });

  test("a stop waits for an idempotent command that is to be sent again", async () => {
    const world = new World();
    const { shop } = await pair(world, { work: () => after(world, 200, "done") }, { concurrency: 1, queueMax: 1 });
    const answers = Array.from({ length: 5 }, () => shop.command("a", "work", {}, { idempotent: true }));
    await world.run(10);
    const stopped = shop.stop();
    expect(await world.settle(Promise.all(answers), 9_000)).toEqual(Array.from({ length: 5 }, () => "done"));
    await world.settle(stopped, 100);
  });

  test("one after the other: a stop waits for the next, too", async () => {
    const world = new World();
    const { shop } = await pair(world, { work: () => after(world, 200, "done") });
    const both = shop.command("a", "work").then(() => shop.command("a", "work"));
    await world.run(10);
    const stopped = shop.stop();
    expect(await world.settle(both, 500)).toBe("done");
    await world.settle(stopped, 100);
  });

  test("a drain does not wait for those that follow", async () => {
    const world = new World();
    const { shop } = await pair(world, { work: () => after(world, 200, "done") });
    const first = shop.command("a", "work");
    await world.run(10);
    const drained = shop.drain();
    await world.run(10);
    void shop.tryCommand("a", "work", {}, { timeoutMs: 60_000 });
    await world.settle(drained, 200);
    expect(await world.settle(first, 0)).toBe("done");
  });

  test("nobody waits for whoever is not there: what was never sent has not started", async () => {
    const world = new World();
    const shop = world.node({
      path: "shop",
      children: [{ id: "a" }, { id: "b" }],
      thresholds: { failed: { count: 2 } },
    });
    const [a, b] = [world.node({ path: "shop.a" }), world.node({ path: "shop.b", commands: { hang: forever } })];
    await world.up(shop, a, b);
    await world.settle(a.stop());
    const idempotent = { idempotent: true, timeoutMs: 60_000 };
    const absent = shop.tryCommand("a", "work", {}, idempotent);
    const leaving = shop.tryCommand("b", "hang", {}, idempotent);
    await world.run(100);
    const stopped = shop.stop();
    await world.run(100);
    world.kill(b);
    expect(await world.settle(absent, 0)).toMatchObject({ status: "notStarted", error: { code: "UNAVAILABLE" } });
    expect(await world.settle(leaving)).toMatchObject({ status: "unknown" });
    await world.settle(stopped, 100);
  });

  test("a request without a parent does not hold a stop up", async () => {
    const world = new World();
    const a = world.node({ path: "shop.a" });
    await a.start();
    const failure = world.failure(a.request("ask", {}, { idempotent: true, timeoutMs: 60_000 }), 200);
    await world.run(100);
    await world.settle(a.stop(), 50);
    expect(await failure).toMatchObject({ status: "notStarted", code: "UNAVAILABLE" });
  });
});

// It waited for its handlers, and they for it: the deadline ended both, and the caller learned nothing.
describe("a handler that waits for the end of its own node", () => {
  type End = (node: Node) => Promise<unknown>;
  const ends = ["stop", "shutdownTree", "drain"] as const;
  const ways: Record<string, (world: World, end: () => Promise<unknown>) => Promise<unknown>> = {
    "at once": (_world, end) => end(),
    "several awaits deep": async (world, end) => {
      const inner = async (): Promise<void> => {
        await after(world, 5, null);
        await end();
      };
      await after(world, 5, null);
      await inner();
    },
    "through then()": (world, end) => after(world, 5, null).then(end),
    "with others": (world, end) => Promise.all([after(world, 5, null), end()]),
    later: async (world, end) => {
      const ended = end();
      await after(world, 50, null);
      await ended;
    },
  };
  const cases = ends.flatMap((how) => Object.keys(ways).map((way) => [how, way] as const));

  test.each(cases)("%s %s: its caller is answered, and it is over", async (how, way) => {
    const world = new World();
    const end: End = (node) => node[how]();
    const quit = async (): Promise<string> => {
      await ways[way]?.(world, () => end(child));
      return "bye";
    };
    const { shop, child } = await pair(world, { quit });
    expect(await world.settle(shop.tryCommand("a", "quit"), 100)).toMatchObject({ status: "completed", value: "bye" });
    if (how !== "drain") await world.settle(child.ended, 50);
  });

  test("a request's, and one with a validator", async () => {
    const world = new World();
    const quit = async (): Promise<string> => {
      await shop.shutdownTree();
      return "bye";
    };
    const any = { "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) } } as const;
    const shop: Node = world.node({
      path: "shop",
      children: [{ id: "a" }],
      requests: { quit: { input: any, run: quit } },
    });
    const a = world.node({ path: "shop.a" });
    await world.up(shop, a);
    expect(await world.settle(a.request("quit"), 100)).toBe("bye");
    await world.settle(Promise.all([shop.ended, a.ended]), 100);
  });

  test("a handler of a node below, which the end waits for, too", async () => {
    const world = new World();
    const quit = async (): Promise<string> => {
      await shop.shutdownTree();
      return "bye";
    };
    const { shop }: { shop: Node } = await pair(world, { quit });
    expect(await world.settle(shop.command("a", "quit"), 100)).toBe("bye");
    await world.settle(shop.ended, 100);
  });

  test("others that run are waited for, and so is whoever only has it stopped", async () => {
    const world = new World();
    const stops: string[] = [];
    const quit = async (): Promise<string> => {
      await after(world, 10, null);
      await child.stop();
      return "bye";
    };
    const leave = async (): Promise<string> => {
      await after(world, 10, null);
      void child.stop().then(() => stops.push("over"));
      return after(world, 1_000, "left");
    };
    const { shop, child } = await pair(world, { quit, leave, work: () => after(world, 2_000, "done") });
    const outcomes = ["work", "leave", "quit"].map((name) =>
      shop.command("a", name).then((value) => stops.push(String(value))),
    );
    await world.settle(Promise.all(outcomes), 2_100);
    await world.settle(child.ended, 100);
    await world.run(0);
    expect(stops).toEqual(["bye", "left", "done", "over"]);
  });

  test("a handler of another node waits until the node is over", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }, { id: "b" }] });
    const a = world.node({ path: "shop.a", commands: { work: () => after(world, 1_000, "done") } });
    const end = async (): Promise<number> => {
      await a.stop();
      return a.status.running;
    };
    await world.up(shop, a, world.node({ path: "shop.b", commands: { end } }));
    const work = shop.command("a", "work");
    await world.run(10);
    const ended = shop.command("b", "end");
    await world.run(500);
    expect(a.status.running).toBe(1);
    expect(await world.settle(Promise.all([work, ended]), 600)).toEqual(["done", 0]);
  });
});

describe("requests to a parent that stops", () => {
  // They were refused, asked again, and held up the very command that the parent waited for.
  test("are answered while it waits for those who ask", async () => {
    for (const how of ["stop", "shutdownTree", "drain"] as const) {
      const world = new World();
      const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { save: () => "saved" } });
      const work = (): Promise<unknown> =>
        after(world, 300, null).then(() => a.request("save", {}, { idempotent: true }));
      const a: Node = world.node({ path: "shop.a", commands: { work } });
      await world.up(shop, a);
      const answer = shop.command("a", "work");
      await world.run(10);
      const ended = shop[how]();
      expect(await world.settle(answer, 400)).toBe("saved");
      await world.settle(ended, 100);
    }
  });

  test("do not begin then, however many come, and those that began are answered", async () => {
    const world = new World();
    let began = 0;
    const shop = world.node({
      path: "shop",
      children: [{ id: "a" }, { id: "b" }],
      requests: { move: () => (began++, shop.command("b", "take")) },
    });
    const a = world.node({ path: "shop.a" });
    await world.up(shop, a, world.node({ path: "shop.b", commands: { take: () => after(world, 50, "taken") } }));
    const outcomes: unknown[] = [];
    const wanted = new AbortController();
    const ask = async (): Promise<void> => {
      while (!wanted.signal.aborted) {
        outcomes.push(await a.request("move").catch(({ status, code }) => `${status} ${code}`));
        await after(world, 1, null);
      }
    };
    const asking = Array.from({ length: 10 }, (_, n) => after(world, 7 * n, null).then(ask));
    await world.run(500);
    await world.settle(shop.stop(), 300);
    wanted.abort();
    await world.settle(a.stop());
    await world.settle(Promise.all(asking));
    expect(outcomes.filter((outcome) => outcome === "taken")).toHaveLength(began);
    expect(new Set(outcomes)).toEqual(new Set(["taken", "notStarted UNAVAILABLE"]));
  });

  test("are passed on while a relay waits for those who ask, and refused then", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { save: () => "saved" } });
    const a = world.node({ path: "shop.a", children: [{ id: "x" }] });
    const { opened, open } = gate();
    const work = (): Promise<unknown> => opened.then(() => x.request("save"));
    const x: Node = world.node({ path: "shop.a.x", commands: { work } });
    await world.up(shop, a, x);
    const answer = shop.command("a.x", "work");
    await world.run(10);
    const stopped = a.stop();
    await world.run(100);
    open();
    expect(await world.settle(answer, 100)).toBe("saved");
    await world.settle(stopped, 100);
  });
});

test("a node that stops waits for a handler whose caller has given up, and that does not heed its signal", async () => {
  const world = new World();
  const written: string[] = [];
  let isOpen = true;
  const write = async (): Promise<void> => {
    await new Promise<void>((resolve) => world.clock.setTimeout(resolve, 1_000));
    written.push(isOpen ? "written" : "written to a closed database");
  };
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const a = world.node({ path: "shop.a", commands: { write } });
  await world.up(shop, a);
  expect(await world.settle(shop.tryCommand("a", "write", null, { timeoutMs: 300 }))).toMatchObject({
    status: "timedOut",
  });
  await world.settle(a.stop());
  isOpen = false;
  await world.run(5_000);
  expect(written).toEqual(["written"]);
});
