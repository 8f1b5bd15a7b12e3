/** A stream between a parent and its child: its chunks, its pace and its ends. */
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { PassThrough, Readable } from "node:stream";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { contract, failureOf, type HandlerContext, HandlerError, operation, streamCall } from "../../src/index.js";
import { forever, gate, logbook, pair, World } from "../tree/node/kit.js";
import { collect, numbers, source, streamOf, upTo } from "./kit.js";

async function stage(more = {}, options = {}) {
  const world = new World();
  const { seen, commands } = source();
  const { shop, child } = await pair(world, { ...commands, ...more }, options);
  const open = (name: string, input?: unknown, given?: object) => streamCall(shop, "shop.a", name, input, given);
  const read = (name: string, input?: unknown, given?: object) => world.settle(collect(open(name, input, given)));
  return { world, seen, shop, child, open, read };
}

describe("chunks", () => {
  it.each([0, 1, 64, 65, 1_000])("%i arrive once and in order, in both directions", async (count) => {
    const { read, seen } = await stage();
    expect(await read("count", count)).toEqual(upTo(count));
    expect(await read("echo", null, { send: streamOf(numbers(count)) })).toEqual(upTo(count));
    expect(seen.ends).toEqual(["returned", "returned"]);
  });

  it("keep their types, and the content that they had when they were yielded", async () => {
    const values = [undefined, null, "", { at: new Date(5) }, 7n, Buffer.from("a"), "x".repeat(900_000)];
    async function* reuse() {
      const buffer = new Uint8Array(1);
      for (const byte of [1, 2]) yield buffer.fill(byte);
    }
    const { read } = await stage({ reuse });
    expect(await read("echo", null, { send: streamOf(values) })).toEqual(values);
    expect(await read("reuse")).toEqual([Uint8Array.of(1), Uint8Array.of(2)]);
  });

  it("leave without waiting for others, or for a timer", async () => {
    const next = gate();
    async function* tokens() {
      yield "first";
      await next.opened;
      yield "second";
      await forever();
    }
    const { world, open } = await stage({ tokens });
    const stream = open("tokens");
    expect((await world.settle(stream.next(), 0)).value).toBe("first");
    await world.run(60_000);
    next.open();
    expect((await world.settle(stream.next(), 0)).value).toBe("second");
  });

  it("are none in received without send, and a second loop over it goes on", async () => {
    async function* split(_: null, { received }: { received: AsyncIterable<number> }) {
      for await (const head of received) {
        yield `head ${head}`;
        break;
      }
      yield* received;
    }
    const { read } = await stage({ split });
    expect(await read("split")).toEqual([]);
    expect(await read("split", null, { send: streamOf([1, 2, 3]) })).toEqual(["head 1", 2, 3]);
  });
});

describe("a loop that stalls", () => {
  it.each([
    ["count", undefined, 64],
    ["bytes", 65_536, 8],
    ["bytes", 900_000, 1],
  ])("holds %s(%s) back after %i more chunks, for as long as it likes", async (name, input, ahead) => {
    const { world, open, seen } = await stage();
    const stream = open(name, input);
    await world.settle(stream.next());
    await world.run(120_000);
    expect(seen.made).toBeLessThanOrEqual(ahead + 1);
    for (let count = 0; count < 100; count++) expect((await world.settle(stream.next())).done).toBe(false);
  });

  it("holds send back if it is the handler's", async () => {
    async function* deaf() {
      yield await forever();
    }
    const { world, open } = await stage({ deaf });
    let sent = 0;
    async function* send() {
      for (;;) yield sent++;
    }
    void open("deaf", null, { send: send() }).next();
    await world.run(60_000);
    expect(sent).toBe(64);
  });

  it("delays no other stream or call, and a thousand of them share a budget and one heartbeat", async () => {
    const { world, shop, open, read, seen } = await stage();
    await world.settle(Promise.all(upTo(1_000).map(() => open("bytes", 10_000).next())));
    await world.run(1_000);
    const sinceMs = world.nowMs;
    await world.run(10_000);
    expect(seen.made * 10_000).toBeLessThan(50_000_000);
    expect(world.sent("command.run", { sinceMs }).length).toBeLessThan(10);
    expect(await world.settle(shop.call("shop.a", "ping"), 0)).toBe("pong");
    expect(await read("count", 200)).toEqual(upTo(200));
  });
});

describe("cancellation", () => {
  it("by break aborts the handler's signal, and closes its generator and send", async () => {
    const { world, open, seen } = await stage();
    const send = new PassThrough({ objectMode: true });
    send.write("a");
    const stream = open("echo", null, { send });
    await world.settle(stream.next());
    await stream.return();
    await world.run(0);
    expect([seen.ends, send.destroyed]).toEqual([["cancelled by the caller"], true]);
    expect(await stream.next()).toEqual({ done: true, value: undefined });
  });

  it("by the signal does not wait for the loop, which then throws the reason instead of its chunks", async () => {
    const { world, open, seen } = await stage();
    const stop = new AbortController();
    const streams = [undefined, 3].map((count) => open("count", count, { signal: stop.signal }));
    await world.settle(Promise.all(streams.map((stream) => stream.next())));
    await world.run(0);
    stop.abort(new Error("enough"));
    await world.run(0);
    expect(seen.ends).toEqual(["returned", "cancelled by the caller"]);
    for (const stream of streams) expect(await collect(stream)).toEqual(["enough"]);
  });

  it("ends a loop that waits for a chunk, as a destroyed Node.js stream needs", async () => {
    const { world, open, seen } = await stage();
    const readable = Readable.from(open("echo", null, { send: new PassThrough() })).resume();
    await world.until(() => seen.begun === 1);
    readable.on("error", () => {}).destroy();
    await world.until(() => seen.ends.length === 1, "the end", 0);
    expect(seen.ends).toEqual(["cancelled by the caller"]);
  });

  it.each([0, 1, 2, 3, 4, 5, 6])("%i iterations after the opening frees the slot at once", async (iterations) => {
    const { world, shop, open, read, seen } = await stage({}, { concurrency: 1 });
    const stop = new AbortController();
    const cancelled = collect(open("echo", null, { signal: stop.signal, send: new PassThrough() }));
    const abortIn = (left: number): void =>
      left === 0 ? stop.abort(new Error("enough")) : shop.clock.defer(() => abortIn(left - 1));
    abortIn(iterations);
    expect(await world.settle(cancelled, 0)).toEqual(["enough"]);
    const beganMs = world.nowMs;
    expect(await read("count", 1)).toEqual([0]);
    expect([world.nowMs - beganMs, seen.ends.length]).toEqual([0, seen.begun]);
  });

  it.each([2, 4])("of 500 openings after %i iterations frees all their slots", async (iterations) => {
    const { world, shop, open } = await stage({}, { concurrency: 500 });
    const stop = new AbortController();
    const cancelled = upTo(500).map(() =>
      collect(open("echo", null, { signal: stop.signal, send: new PassThrough() })),
    );
    const abortIn = (left: number): void => (left === 0 ? stop.abort() : shop.clock.defer(() => abortIn(left - 1)));
    abortIn(iterations);
    await world.settle(Promise.all(cancelled));
    expect(await world.settle(Promise.all(upTo(500).map(() => open("count").next())), 100)).toHaveLength(500);
  });

  it("closes a web stream that waits for its next chunk", async () => {
    const { world, open } = await stage();
    const cancelled = gate<string>();
    const send = new ReadableStream({
      start: (controller) => controller.enqueue(1),
      cancel: () => cancelled.open("cancelled"),
    });
    const stream = open("echo", null, { send });
    await world.settle(stream.next());
    await stream.return();
    expect(await cancelled.opened).toBe("cancelled");
  });

  it("before the loop calls nothing", async () => {
    const { read, seen } = await stage();
    const send = new PassThrough();
    expect(await read("count", 1, { signal: AbortSignal.abort(new Error("no")), send })).toEqual(["no"]);
    expect([seen.begun, send.destroyed]).toEqual([0, true]);
  });
});

describe("failures", () => {
  it("of the handler follow its chunks, with their code and details", async () => {
    const models = contract("models", 1, {
      answer: operation<number, AsyncIterable<number>, { LONG: { at: number } }>(),
    });
    const { world, shop, child } = await stage();
    child.serve(models, {
      async *answer(at) {
        yield* numbers(at);
        throw new HandlerError("LONG", { details: { at } });
      },
    });
    const got: number[] = [];
    const loop = async () => {
      for await (const chunk of streamCall(shop, "shop.a", models.answer, 100)) got.push(chunk);
    };
    const failure = failureOf(models.answer, await world.failure(loop()));
    expect([got, failure]).toEqual([upTo(100), { code: "LONG", details: { at: 100 }, retryable: false }]);
  });

  it("are logged as a call's are, and show the caller no password", async () => {
    async function* leak() {
      yield 1;
      throw new Error("cannot reach postgres://shop:hunter2@db/shop");
    }
    const log = logbook();
    const { world, open } = await stage({ leak }, { logger: log.logger });
    const stream = open("leak");
    await world.settle(stream.next());
    expect(String(await world.failure(stream.next()))).toContain("cannot reach postgres://***@db");
    expect(log.lines).toContainEqual(expect.objectContaining({ event: "handler.failed", name: "leak" }));
  });

  it("of send cancel the stream, so that the handler does not take them for its end", async () => {
    const { world, read, seen } = await stage();
    async function* later() {
      yield 1;
      await new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 10));
      throw new Error("the microphone is gone");
    }
    expect(await read("echo", null, { send: later() })).toEqual([1, "the microphone is gone"]);
    await world.run(0);
    expect(seen.ends).toEqual(["cancelled by the caller"]);
  });

  it.each([
    ["is no payload", new Map(), "chunk is"],
    ["is too large", new Uint8Array(2_000_000), "bytes"],
  ])("of a chunk that %s end only its stream", async (_, bad, text) => {
    async function* odd() {
      yield* [1, bad];
    }
    const { world, open, read } = await stage({ odd });
    const neighbour = open("count", 200);
    await world.settle(neighbour.next());
    expect(await read("odd")).toEqual([1, "failed RESULT_NOT_SENDABLE"]);
    expect(await read("echo", null, { send: streamOf([bad]) })).toEqual([expect.stringContaining(text)]);
    expect(await world.settle(collect(neighbour))).toEqual(upTo(200).slice(1));
  });

  it("of a chunk abort the handler's signal, for which its generator may wait", async () => {
    async function* odd(_: null, { signal }: HandlerContext) {
      const aborted = once(signal, "abort");
      try {
        yield new Map();
      } finally {
        await aborted;
      }
    }
    const { world, shop, read } = await stage({ odd }, { concurrency: 1 });
    expect(await read("odd")).toEqual(["failed RESULT_NOT_SENDABLE"]);
    expect(await world.settle(shop.call("shop.a", "ping"), 0)).toBe("pong");
  });

  it("of a Node.js stream before it is read reach the loop", async () => {
    const { world, open } = await stage();
    const send = new PassThrough();
    const stream = open("echo", null, { send });
    send.destroy(new Error("no such file"));
    await new Promise((resolve) => send.on("close", resolve));
    expect(await world.settle(collect(stream))).toEqual(["no such file"]);
  });

  it("name a plain call of a generator and a stream of a plain handler, and run neither", async () => {
    let runs = 0;
    const { world, shop, open, seen } = await stage({ charge: () => ++runs });
    const mismatch = (text: string) => ({
      status: "notStarted",
      code: "CONTRACT_MISMATCH",
      message: expect.stringContaining(text),
    });
    expect(await world.failure(shop.call("shop.a", "count", 1))).toMatchObject(mismatch("read it with streamCall"));
    expect(await world.failure(open("charge").next())).toMatchObject(mismatch("use call"));
    expect([runs, seen.begun]).toEqual([0, 0]);
  });

  it.each([{ send: [1] }, { timeoutMs: 0 }, { idempotent: true }, { signal: {} }, { meta: 1 }])(
    "reject the options %j",
    async (options) => {
      const { open } = await stage();
      await expect(open("count", 1, options).next()).rejects.toMatchObject({ code: "INVALID_OPTION" });
    },
  );
});

describe("schemas", () => {
  const lengths = contract("lengths", 1, {
    of: operation({
      input: z.number(),
      output: z.number().max(5).transform(String),
      received: z.string().transform((text) => text.length),
    }),
  });

  async function served() {
    const { world, shop, child } = await stage();
    child.serve(lengths, {
      async *of(extra, { received }) {
        for await (const length of received) yield length + extra;
      },
    });
    return (extra: unknown, ...texts: unknown[]) =>
      world.settle(collect(streamCall(shop, "shop.a", lengths.of, extra as never, { send: streamOf(texts) as never })));
  }

  it("check and transform the input and each chunk of both directions", async () => {
    const read = await served();
    expect(await read(1, "a", "bcd")).toEqual(["2", "4"]);
    expect(await read("one", "a")).toEqual(["notStarted INVALID_INPUT"]);
    expect(await read(0, "a", 7, "b")).toEqual(["1", "failed INVALID_INPUT"]);
    expect(await read(0, "a", "too long")).toEqual(["1", "failed INVALID_RESULT"]);
  });

  it("of a stream need a generator", async () => {
    const { child } = await stage();
    expect(() => child.serve(lengths, { of: () => streamOf([1]) })).toThrow("an async generator");
  });

  it("and type arguments give both directions their types", () => {
    const speech = contract("speech", 1, {
      hear: operation<null, AsyncIterable<string>, unknown, Uint8Array>(),
      plain: operation<null, string>(),
    });
    const check = (node: Parameters<typeof streamCall>[0]): void => {
      expectTypeOf(streamCall(node, "a", lengths.of, 1)).toEqualTypeOf<AsyncGenerator<string, void>>();
      streamCall(node, "a", speech.hear, null, { send: streamOf([Buffer.of(1)]) });
      // @ts-expect-error -- the caller sends bytes
      streamCall(node, "a", speech.hear, null, { send: streamOf(["text"]) });
      // @ts-expect-error -- it does not stream
      streamCall(node, "a", speech.plain, null);
      node.serve(speech, {
        // @ts-expect-error -- the handler yields strings
        async *hear(_, { received }) {
          expectTypeOf(received).toEqualTypeOf<AsyncIterable<Uint8Array>>();
          yield 1;
        },
        plain: () => "",
      });
    };
    expect(check).toBeTypeOf("function");
  });
});

it("send runs in the asynchronous context of its loop", async () => {
  const tenant = new AsyncLocalStorage<string>();
  const { world, open } = await stage();
  async function* send() {
    yield tenant.getStore();
  }
  const loops = ["ann", "bob"].map((name) => tenant.run(name, () => collect(open("echo", null, { send: send() }))));
  expect(await world.settle(Promise.all(loops))).toEqual([["ann"], ["bob"]]);
});

it("a handler's context has no deadline, and its calls inherit the caller's headers but open no stream", async () => {
  async function* later(_: null, { call, remainingMs, meta, caller, path }: HandlerContext) {
    yield null;
    await new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 60_000));
    yield [remainingMs() === Infinity, meta, caller, await call(path, "headers")];
  }
  const headers = (_: null, { meta }: HandlerContext) => meta;
  const { world, read } = await stage({ later, headers });
  const meta = { tenant: "a" };
  expect(await read("later", null, { meta, timeoutMs: 100 })).toEqual([null, [true, meta, "shop", meta]]);
});
