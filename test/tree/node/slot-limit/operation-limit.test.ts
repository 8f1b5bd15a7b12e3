import { describe, expect, test } from "vitest";
import { propertyOf } from "../../../../src/base/mishaps.js";
import { sample } from "../../../support/sample.js";
import { startService, type Tools } from "./signal-service.js";

interface Context {
  readonly signal: AbortSignal;
}

/** Ten connections serve 50 of these in a timeout. */
const CAPACITY = 50;
const finding =
  ({ query, random }: Tools) =>
  (_: number, { signal }: Context) =>
    query(0.18 + 0.04 * random(), signal);
const withFind = (tools: Tools) => ({ find: finding(tools) });

describe("handlers that obey their signal", () => {
  test.for(sample([5, 2], 1))(
    "answer 90 percent of the capacity at %i times the load, after three timeouts",
    async (load) => {
      const service = await startService(withFind);
      service.offer("find", load * CAPACITY, [0, 10]);
      await service.run(11);
      expect(service.answered("find", 3, 5)).toBeGreaterThan(0.9 * 2 * CAPACITY);
      expect(service.answered("find", 5, 10)).toBeGreaterThan(0.9 * 5 * CAPACITY);
      expect(service.overloads()).toEqual([
        expect.stringMatching(/calls of find .* it now runs .* set its concurrency/),
      ]);
    },
  );

  test("keep answering if they need most of their timeout", async () => {
    const service = await startService(({ query }) => ({ find: (_, { signal }) => query(0.6, signal) }));
    service.offer("find", 34, [0, 25]);
    await service.run(26);
    expect(service.answered("find", 10, 25)).toBeGreaterThan((0.8 * 15 * 10) / 0.6);
  });

  test("recover from a queue whose beginning looked like a dependency that is merely slow", async () => {
    const service = await startService((tools) => ({
      find: (number: number, context) =>
        tools.now() < 2 ? tools.wait(0.95, context.signal) : finding(tools)(number, context),
    }));
    service.offer("find", 1.3 * CAPACITY, [0, 22]);
    await service.run(23);
    expect(service.answered("find", 14, 22)).toBeGreaterThan(0.9 * 8 * CAPACITY);
  });

  test("keep answering if four operations share the connections", async () => {
    const names = ["find0", "find1", "find2", "find3"];
    const service = await startService((tools) => Object.fromEntries(names.map((name) => [name, finding(tools)])));
    for (const [place, name] of names.entries()) service.offer(name, CAPACITY / 2, [place / 100, 12]);
    await service.run(13);
    expect(service.answered("find", 5, 12)).toBeGreaterThan(0.9 * 7 * CAPACITY);
  });

  test("have a limit that the gauge shows, and that ends with the overload", async () => {
    const service = await startService(withFind);
    service.offer("find", 2 * CAPACITY, [0, 6]);
    service.offer("find", CAPACITY / 2, [6, 10]);
    await service.run(5);
    expect(await service.limit()).toBeLessThan(CAPACITY);
    await service.run(6);
    expect([await service.limit(), service.lost("find", 7)]).toEqual([256, 0]);
  });

  test("run no call that was rejected as not started", async () => {
    const started = new Set<number>();
    const service = await startService((tools) => ({
      find: (number: number, context) => finding(tools)(started.add(number).size, context),
    }));
    service.offer("find", 2 * CAPACITY, [0, 6]);
    await service.run(7);
    const skipped = service.sent("find").filter(({ error }) => propertyOf(error, "status") === "notStarted");
    expect(skipped.length).toBeGreaterThan(2 * CAPACITY);
    expect(skipped.filter(({ number }) => started.has(number))).toEqual([]);
  });
});

describe("the limit of an operation", () => {
  test.for(["the same", "another"])("holds up no other operation of %s caller, and keeps its order", async (which) => {
    const started: number[] = [];
    const service = await startService((tools) => ({
      find: (number: number, context) => finding(tools)(started.push(number), context),
      status: () => tools.wait(0.002),
      mark: (number: number) => void started.push(number),
    }));
    service.offer("find", 2 * CAPACITY, [0, 8]);
    service.offer("find", 5, [0, 8], { timeout: 10 });
    service.offer("status", 10, [0, 8], { timeout: 0.05, ...(which === "another" && { from: service.web }) });
    service.offer("mark", 3, [0, 8], { timeout: 0.05 });
    await service.run(9);
    expect(service.answered("find", 4, 8)).toBeGreaterThan(0.9 * 4 * CAPACITY);
    expect([service.lost("status"), service.lost("mark")]).toEqual([0, 0]);
    expect(started).toEqual(started.toSorted((one, other) => one - other));
  });

  test("skips no call that has much time left, and holds back no urgent one", async () => {
    const service = await startService(withFind);
    service.offer("find", 2 * CAPACITY, [0, 8]);
    await service.run(4);
    const first = service.sent("find").length;
    for (let count = 0; count < 40; count++) void service.send("find", { timeout: 20 });
    for (let count = 0; count < 5; count++) void service.send("find", { urgent: true });
    expect(await service.limit()).toBeLessThan(CAPACITY);
    await service.run(6);
    const special = service.sent("find").slice(first, first + 45);
    expect(special.filter(({ isAnswered }) => !isAnswered)).toEqual([]);
  });

  test("does not shut out the nested calls of its own operation", async () => {
    const service = await startService((tools) => ({
      find: (number: number, context) => {
        const isOuter = number >= 0 && tools.now() > 4;
        return isOuter ? context.call("shop.search", "find", -1) : finding(tools)(number, context);
      },
    }));
    service.offer("find", 2 * CAPACITY, [0, 9]);
    await service.run(10);
    expect(service.answered("find", 4, 9)).toBeGreaterThan(0.9 * 5 * CAPACITY);
  });

  test("ends if the dependency hangs under it, so that no call is lost after its return", async () => {
    const service = await startService((tools) => ({
      find: (number: number, context) => {
        if (tools.now() < 5) return finding(tools)(number, context);
        return tools.wait(tools.now() < 12 ? Infinity : 0.5, context.signal);
      },
    }));
    service.offer("find", 2 * CAPACITY, [0, 15]);
    await service.run(4.5);
    expect(await service.limit()).toBeLessThan(CAPACITY);
    await service.run(12);
    expect(service.lost("find", 12.01)).toBe(0);
  });

  test("ends if the handlers begin to succeed late under it, so that all their work is done", async () => {
    const done = new Set<number>();
    const service = await startService((tools) => ({
      find: (number: number, context) =>
        tools.now() < 5 ? finding(tools)(number, context) : tools.wait(1.2).then(() => done.add(number).size),
    }));
    service.offer("find", 2 * CAPACITY, [0, 16]);
    await service.run(18);
    expect(service.sent("find", 12).filter(({ number }) => !done.has(number))).toEqual([]);
  });
});

describe("no limit and no warning come from", () => {
  test.for([{}, { concurrency: 200 }])("a dependency that hangs, with %o", async (options) => {
    const service = await startService(
      ({ wait, now, random }) => ({
        ask: (_, { signal }) => wait(now() > 3 && now() < 10 ? Infinity : 0.2 + 0.3 * random(), signal),
      }),
      options,
    );
    service.offer("ask", 100, [0, 12]);
    await service.run(9);
    expect(await service.limit()).toBeGreaterThanOrEqual(200);
    await service.run(4);
    expect([service.lost("ask", 10), service.overloads()]).toEqual([0, []]);
  });

  test("a dependency that hangs, and then answers all calls at once", async () => {
    const service = await startService(({ wait, now }) => ({
      ask: () => wait(0.2 + (now() > 3 && now() < 7 ? 7 - now() : 0)),
    }));
    service.offer("ask", 40, [0, 12]);
    await service.run(13);
    expect([service.lost("ask", 7), service.overloads()]).toEqual([0, []]);
  });

  test.for([
    { every: 3.73, obeys: true },
    { every: 3.73, obeys: false },
    { every: 1.93, obeys: true },
  ])("long polls: %o", async ({ every, obeys }) => {
    const service = await startService(({ wait, now }) => ({
      poll: (_, { signal }) => wait(every - (now() % every) + 0.001, obeys ? signal : undefined),
    }));
    const poll = (): unknown => service.send("poll").then(() => service.at(service.now() + 0.002, poll));
    for (let client = 0; client < 40; client++) service.at(client / 40, poll);
    await service.run(8 * every + 0.1);
    expect(service.answered("poll")).toBeGreaterThanOrEqual(0.98 * 8 * 40);
    expect(service.overloads()).toEqual([]);
  });

  test("long polls whose number grows, except for a short trial", async () => {
    const every = 1.99;
    const service = await startService(({ wait, now }) => ({
      poll: (_, { signal }) => wait(every - (now() % every) + 0.001, signal),
    }));
    const poll = (): unknown => service.send("poll").then(() => service.at(service.now() + 0.01, poll));
    for (let client = 0; client < 40; client++) service.at(client / 4, poll);
    await service.run(12.5 * every);
    const earlier = service.answered("poll");
    await service.run(4 * every);
    expect(service.answered("poll") - earlier).toBeGreaterThanOrEqual(0.9 * 4 * 40);
    expect(service.overloads()).toEqual([]);
  });

  test("errors before the deadline", async () => {
    const service = await startService(({ wait, now }) => ({
      ask: () => (now() < 1 ? wait(0.1) : wait(0.5).then(() => Promise.reject(new Error("down")))),
    }));
    service.offer("ask", 20, [0, 1]);
    service.offer("ask", 200, [1, 4]);
    await service.run(3.9);
    expect([await service.limit(), service.overloads()]).toEqual([256, []]);
  });
});

test("a hang during which the callers multiply gets no warning, and loses no call afterwards", async () => {
  const service = await startService(({ wait, now }) => ({
    ask: (_, { signal }) => wait(now() > 3 && now() < 10 ? Infinity : 0.3, signal),
  }));
  service.offer("ask", 30, [0, 3]);
  service.offer("ask", 150, [3, 12]);
  await service.run(13);
  expect([service.lost("ask", 10.01), service.overloads()]).toEqual([0, []]);
});

test("a limit rejects none of the calls that the operation answers from a cache", async () => {
  const service = await startService((tools) => ({
    find: (number: number, context) => (number % 2 === 0 ? "cached" : finding(tools)(number, context)),
  }));
  service.offer("find", 4 * CAPACITY, [0, 6]);
  await service.run(7);
  expect(service.sent("find").filter(({ number, isAnswered }) => number % 2 === 0 && !isAnswered)).toEqual([]);
});

describe("where no limit acts, the node warns", () => {
  test.for(sample([1.3, 2], 1))("of a concurrency that is too high, and names a lower one (load %d)", async (load) => {
    const overload = async (concurrency: number) => {
      const service = await startService(withFind, { concurrency });
      service.offer("find", load * CAPACITY, [0, 12]);
      await service.run(11);
      return service;
    };
    const tooHigh = await overload(200);
    expect(await tooHigh.limit()).toBe(200);
    const [warning = ""] = tooHigh.overloads();
    const advised = Number(/calls of find .* lower its concurrency to about (\d+)/.exec(warning)?.[1]);
    expect((await overload(advised)).answered("find", 5, 10)).toBeGreaterThan(0.9 * 5 * CAPACITY);
  });

  test("of handlers that succeed late beside many cheap calls", async () => {
    const service = await startService(({ query, wait }) => ({ report: () => query(0.5), status: () => wait(0.002) }));
    service.offer("report", 30, [0, 8]);
    service.offer("status", 50, [0, 8]);
    await service.run(8);
    expect(await service.limit()).toBe(256);
    expect(service.overloads()).toEqual([expect.stringMatching(/calls of report .* set its concurrency/)]);
  });

  test("that a concurrency which fits slow handlers is to be raised, not lowered", async () => {
    const service = await startService(({ wait }) => ({ find: (_, { signal }) => wait(0.85, signal) }), {
      concurrency: 10,
    });
    service.offer("find", 24, [0, 70]);
    await service.run(70);
    const raise = expect.stringContaining("raise its concurrency");
    expect(service.overloads()).toEqual([raise, raise]);
  });
});
