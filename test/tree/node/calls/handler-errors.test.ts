/** Handlers fail with a code, details and whether the same call may succeed later: it arrives, typed by the contract. */
import { describe, expect, expectTypeOf, it } from "vitest";
import {
  CommandError,
  type CommandOutcome,
  contract,
  failureOf,
  type HandlerContext,
  HandlerError,
  type HandlerErrorOptions,
  type Node,
  type NodeOptions,
  operation,
} from "../../../../src/index.js";
import { World } from "../kit.js";

interface Left {
  readonly left: number;
}

const orders = contract("orders", 1, {
  reserve: operation<{ qty: number }, { reserved: number }, { OUT_OF_STOCK: Left; CLOSED: undefined }>(),
  cancel: operation<string, undefined>(),
});

const OUT_OF_STOCK = { message: "two are left", details: { left: 2, at: new Date(0) }, retryable: true };

/** What arrives of it. */
const ARRIVED = {
  code: "HANDLER_FAILED",
  status: "failed",
  handlerCode: "OUT_OF_STOCK",
  retryable: true,
  details: OUT_OF_STOCK.details,
};

function failing(error: () => unknown): () => never {
  return () => {
    throw error();
  };
}

const outOfStock = failing(() => new HandlerError("OUT_OF_STOCK", OUT_OF_STOCK));

interface Warning {
  readonly event?: string;
  readonly path?: string;
}

/** `shop`, `shop.orders` and `shop.orders.eu`; the first serves requests, the last commands, with handlers of this name. */
async function line(handlers: NonNullable<NodeOptions["commands"]>, relay: Partial<NodeOptions> = {}) {
  const world = new World();
  const warnings: Warning[] = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (fields: object) => void warnings.push(fields) };
  const shop = world.node({ path: "shop", children: [{ id: "orders" }], requests: handlers, logger });
  const middle = world.node({ path: "shop.orders", children: [{ id: "eu" }], logger, ...relay });
  const eu = world.node({ path: "shop.orders.eu", commands: handlers, logger });
  await world.up(shop, middle, eu);
  return { world, shop, middle, eu, leftOut: () => warnings.filter(({ event }) => event === "handler.detailsLeftOut") };
}

async function failureFrom(thrown: unknown): Promise<CommandError> {
  const { world, shop } = await line({ fail: failing(() => thrown) });
  return (await world.failure(shop.command("orders.eu", "fail"))) as CommandError;
}

describe("what a handler tells of its failure", () => {
  it("arrives over two hops, down and up", async () => {
    const { world, shop, eu } = await line({ reserve: outOfStock });
    const error = await world.failure(shop.command("orders.eu", "reserve"));
    expect(error).toBeInstanceOf(CommandError);
    expect(error).toMatchObject({ ...ARRIVED, message: "reserve at shop.orders.eu: two are left" });
    expect(await world.failure(eu.request("reserve"))).toMatchObject(ARRIVED);
    expect(await world.settle(shop.tryCommand("orders.eu", "reserve"))).toMatchObject({ error: ARRIVED });
  });

  it("is told again to whoever repeats the call", async () => {
    const { world, shop } = await line({ reserve: outOfStock });
    const again = () => world.failure(shop.command("orders.eu", "reserve", null, { commandId: "once" }));
    expect(await again()).toMatchObject(ARRIVED);
    expect(await again()).toMatchObject(ARRIVED);
  });

  it("goes on through a handler that lets the error of its own call pass, or names it as cause", async () => {
    const commands = {
      passes: (): Promise<unknown> => middle.command("eu", "reserve"),
      wraps: async (): Promise<unknown> =>
        middle.command("eu", "reserve").catch((cause: unknown) => {
          throw new Error("no order", { cause });
        }),
      answers: async (): Promise<unknown> =>
        middle.command("eu", "reserve").catch((cause: unknown) => {
          throw new HandlerError("NO_ORDER", { cause });
        }),
    };
    const { world, shop, middle } = await line({ reserve: outOfStock }, { commands });
    for (const name of ["passes", "wraps"]) {
      expect(await world.failure(shop.command("orders", name))).toMatchObject(ARRIVED);
    }
    const own = { handlerCode: "NO_ORDER", details: undefined, retryable: false };
    expect(await world.failure(shop.command("orders", "answers"))).toMatchObject(own);
  });

  it("may succeed later where a call of its own was not taken, unlike what has the same code and is its own", async () => {
    const commands = {
      passes: (): Promise<unknown> => middle.command("eu", "reserve"),
      answers: failing(() => new HandlerError("UNAVAILABLE", { message: "closed" })),
    };
    const { world, shop, middle, eu } = await line({ reserve: outOfStock }, { commands });
    await world.end(eu);
    const passed = { handlerCode: "ft.UNAVAILABLE", retryable: true };
    expect(await world.failure(shop.command("orders", "passes"))).toMatchObject(passed);
    const own = { handlerCode: "UNAVAILABLE", retryable: false };
    expect(await world.failure(shop.command("orders", "answers"))).toMatchObject(own);
  });

  it("may be told by an error of any class that says whether to try again", async () => {
    const meant = Object.assign(new Error("no"), { code: "NO", retryable: false, details: [1] });
    expect(await failureFrom(meant)).toMatchObject({ handlerCode: "NO", retryable: false, details: [1] });
    const foreign = Object.assign(new Error("no"), { code: "NO", details: "of a database" });
    expect(await failureFrom(foreign)).toMatchObject({ handlerCode: "NO", retryable: false, details: undefined });
  });

  it("costs no byte where there is nothing to tell", async () => {
    const { world, shop } = await line({ plain: failing(() => new Error("no")), told: outOfStock });
    expect(await world.failure(shop.command("orders.eu", "plain"))).toMatchObject({ details: undefined });
    expect(world.wire.some(({ payload }) => Buffer.from(payload).includes("left"))).toBe(false);
    await world.failure(shop.command("orders.eu", "told"));
    expect(world.wire.some(({ payload }) => Buffer.from(payload).includes("left"))).toBe(true);
  });
});

describe("details that do not arrive", () => {
  const told = { handlerCode: "ODD", retryable: true, details: undefined };

  it.each<[string, unknown]>([
    ["cannot be sent", { at: new Map() }],
    ["are larger than what the transport carries", "x".repeat(2_000_000)],
    ["throw when they are looked at", Object.defineProperty({}, "x", { enumerable: true, get: () => expect.fail() })],
  ])("because they %s: the error does, and the log says so", async (_, details) => {
    const { world, shop, leftOut } = await line({
      fail: failing(() => new HandlerError("ODD", { details, retryable: true })),
    });
    expect(await world.failure(shop.command("orders.eu", "fail"))).toMatchObject(told);
    expect(leftOut()).toMatchObject([{ path: "shop.orders.eu" }]);
  });

  it("because a node between carries less: the error does", async () => {
    const large = failing(() => new HandlerError("ODD", { details: "x".repeat(100_000), retryable: true }));
    const { world, shop, middle, eu } = await line({ large });
    shrink(world, middle);
    expect(await world.failure(shop.command("orders.eu", "large"))).toMatchObject(told);
    expect(await world.failure(eu.request("large"))).toMatchObject(told);
  });

  it("because the transport carries less by now: the error does", async () => {
    const large = failing(() => new HandlerError("ODD", { details: "x".repeat(100_000), retryable: true }));
    const { world, shop, middle, eu } = await line({ large });
    for (const [call, answering] of [
      [() => middle.command("eu", "large"), eu],
      [() => middle.request("large"), shop],
    ] as const) {
      // Once the link has proved fast, the error is sent whole.
      await world.failure(call());
      await world.run(100);
      const process = world.processOf(answering);
      const failure = world.failure(call(), 5_000);
      process.passes = () => false;
      await world.run(50);
      shrink(world, answering);
      process.passes = () => true;
      expect(await failure).toMatchObject(told);
    }
  });
});

function shrink(world: World, node: Node): void {
  Object.assign(world.processOf(node).transport, { maxPayloadBytes: 16_384 });
}

describe("a HandlerError", () => {
  it("has its code as message, no details, and is not to be tried again unless it says so", () => {
    const error = new HandlerError("CLOSED");
    expect(error).toMatchObject({ message: "CLOSED", code: "CLOSED", retryable: false, name: "HandlerError" });
    expect([error.details, "cause" in error]).toEqual([undefined, false]);
    expect(new HandlerError("CLOSED", { cause: "night" }).cause).toBe("night");
  });

  it("refuses what is no code, and what is neither true nor false", () => {
    for (const code of ["", "x".repeat(65), "\ud800", 7 as unknown as string]) {
      expect(() => new HandlerError(code)).toThrow("code must be a well-formed string of 1 to 64 characters");
    }
    const options = { retryable: "yes" } as unknown as HandlerErrorOptions;
    expect(() => new HandlerError("CLOSED", options)).toThrow('retryable must be true or false, got "yes"');
  });
});

describe("failureOf", () => {
  const serve = async (reserve: () => never) => {
    const { world, shop, eu } = await line({});
    eu.serve(orders, { reserve, cancel: failing(() => new HandlerError("TOO_LATE")) });
    return { error: await world.failure(shop.command("orders.eu", orders.reserve, { qty: 3 })), world, shop };
  };

  it("tells what the handler told", async () => {
    const { error } = await serve(outOfStock);
    const failure = failureOf(orders.reserve, error);
    expect(failure).toEqual({ code: "OUT_OF_STOCK", details: OUT_OF_STOCK.details, retryable: true });
    expect(failure?.code === "OUT_OF_STOCK" && failure.details.left).toBe(2);
  });

  it("knows nothing of other errors", async () => {
    const { error, world, shop } = await serve(failing(() => new Error("without a code")));
    const other = await world.failure(shop.command("orders.eu", orders.cancel, "7"));
    const unserved = await world.failure(shop.command("orders", orders.reserve, { qty: 3 }));
    for (const each of [error, other, unserved, new Error("x"), null, undefined]) {
      expect(failureOf(orders.reserve, each)).toBeUndefined();
    }
    expect(failureOf(orders.cancel, other)).toMatchObject({ code: "TOO_LATE" });
  });
});

/** The code was that of the call alone, as if the handler had told what its contract declares. */
it("a call of the handler's own that was not taken is no failure that its contract declares, over any number of nodes", async () => {
  const doors = contract("doors", 1, { open: operation<string, undefined, { UNAVAILABLE: { until: string } }>() });
  const { world, shop, middle, eu } = await line({});
  const open = (way: string, { command, request }: HandlerContext): Promise<undefined> => {
    if (way === "own") throw new HandlerError("UNAVAILABLE", { details: { until: "noon" } });
    return way === "above" ? command("eu", doors.open, "below") : request("nothing");
  };
  for (const node of [middle, eu]) node.serve(doors, { open });
  const failed = async (way: string) =>
    failureOf(doors.open, await world.failure(shop.command("orders", doors.open, way)));
  expect(await failed("own")).toEqual({ code: "UNAVAILABLE", details: { until: "noon" }, retryable: false });
  expect(await failed("above")).toEqual({ code: "ft.UNKNOWN_COMMAND", details: undefined, retryable: false });
  await world.end(eu);
  expect(await failed("above")).toEqual({ code: "ft.UNAVAILABLE", details: undefined, retryable: true });
});

it("types: the code tells the details where the contract declares them", async () => {
  const { world, shop } = await line({});
  const outcome = await world.settle(shop.tryCommand("orders.eu", orders.reserve, { qty: 3 }));
  if (outcome.status === "completed") throw new Error("nobody serves it");
  const { error } = outcome;
  const typed = (): void => {
    if (error.handlerCode === "OUT_OF_STOCK") expectTypeOf(error.details).toEqualTypeOf<Left>();
    else if (error.handlerCode === "CLOSED") expectTypeOf(error.details).toEqualTypeOf<undefined>();
    else expectTypeOf(error.details).toEqualTypeOf<unknown>();
    // Others may be thrown, too: they are texts.
    const others: string | undefined = error.handlerCode;
    // @ts-expect-error nothing is known of the details yet
    void [others, error.details.left];
    const failure = failureOf(orders.reserve, error);
    if (failure?.code === "OUT_OF_STOCK") expectTypeOf(failure.details).toEqualTypeOf<Left>();
  };
  expect(typeof typed).toBe("function");
  expectTypeOf(error).toMatchTypeOf<CommandError>();
  // Without declared errors everything is as it was.
  const plain = () => shop.tryCommand("orders.eu", orders.cancel, "7");
  expectTypeOf<Awaited<ReturnType<typeof plain>>>().toEqualTypeOf<CommandOutcome<undefined>>();
  type Failed = Extract<CommandOutcome, { error: unknown }>["error"];
  expectTypeOf<Failed>().toEqualTypeOf<CommandError>();
});
