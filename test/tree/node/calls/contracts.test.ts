/** A contract is declared once: it types callers and handlers, and says so when both sides know different versions. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { describe, expect, expectTypeOf, it } from "vitest";
import {
  contract,
  failureOf,
  HandlerError,
  type Node,
  operation,
  type ServiceHandlers,
} from "../../../../src/index.js";
import { gate, World } from "../kit.js";

const orders = contract("orders", 1, {
  reserve: operation<{ sku: string; qty: number }, { reserved: number }>(),
  refresh: operation(),
});

/** A schema whose output is a number and whose input is a text. */
const number: StandardSchemaV1<string, number> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value) =>
      Number.isNaN(Number(value)) ? { issues: [{ message: "no number" }] } : { value: Number(value) },
  },
};

const sums = contract("sums", 1, { half: operation({ input: number, output: number }) });

async function family(world = new World()) {
  const shop = world.node({ path: "shop", children: [{ id: "eu" }] });
  const eu = world.node({ path: "shop.eu" });
  await world.up(shop, eu).catch(() => {});
  return { world, shop, eu };
}

describe("a contract", () => {
  it("is served after the node was created, and called by its operations", async () => {
    const { world, shop, eu } = await family();
    eu.serve(orders, { reserve: ({ qty }) => ({ reserved: qty }), refresh: () => undefined });
    const result = await world.settle(shop.command("eu", orders.reserve, { sku: "A1", qty: 2 }));
    expect(result).toEqual({ reserved: 2 });
    const outcome = await world.settle(shop.tryCommand("eu", orders.refresh, undefined));
    expect(outcome.status).toBe("completed");
    const [one] = await world.settle(shop.fanOut("*", orders.reserve, { sku: "A1", qty: 3 }).outcomes);
    expect(one).toMatchObject({ status: "completed", value: { reserved: 3 } });
  });

  it("is asked for from below as well", async () => {
    const { world, shop, eu } = await family();
    shop.serve(orders, { reserve: ({ qty }) => ({ reserved: qty }), refresh: () => undefined });
    expect(await world.settle(eu.request(orders.reserve, { sku: "A1", qty: 2 }))).toEqual({ reserved: 2 });
  });

  it("stays usable without types", async () => {
    const { world, shop, eu } = await family();
    eu.serve(orders, { reserve: ({ qty }) => ({ reserved: qty }), refresh: () => undefined });
    expect(await world.settle(shop.command("eu", "orders@1.reserve", { qty: 1 }))).toEqual({ reserved: 1 });
  });

  it("can be taken back; what has begun goes on", async () => {
    const { world, shop, eu } = await family();
    let finish: (result: { reserved: number }) => void = () => {};
    const reserve = (): Promise<{ reserved: number }> => new Promise((resolve) => (finish = resolve));
    const withdraw = eu.serve(orders, { reserve, refresh: () => undefined });
    const begun = shop.command("eu", orders.reserve, { sku: "A1", qty: 1 });
    await world.run(100);
    withdraw();
    const late = await world.settle(shop.tryCommand("eu", orders.reserve, { sku: "A1", qty: 1 }));
    expect(late).toMatchObject({ status: "notStarted", error: { code: "UNKNOWN_COMMAND" } });
    finish({ reserved: 1 });
    expect(await world.settle(begun)).toEqual({ reserved: 1 });
  });

  it("that was taken back and is served anew is not taken back with the old one", async () => {
    const { world, shop, eu } = await family();
    const refresh = (): undefined => undefined;
    const withdraw = eu.serve(orders, { reserve: () => ({ reserved: 1 }), refresh });
    withdraw();
    eu.serve(orders, { reserve: () => ({ reserved: 2 }), refresh });
    withdraw();
    expect(await world.settle(shop.command("eu", orders.reserve, { sku: "A1", qty: 1 }))).toEqual({ reserved: 2 });
  });

  it("that is served on the way of a request that is under way does not run it a second time", async () => {
    const world = new World();
    const { opened, open } = gate<{ reserved: number }>();
    const ran: string[] = [];
    const handlers = ({ path }: Node) => ({ reserve: () => (ran.push(path), opened), refresh: () => undefined });
    const shop = world.node({ path: "shop", children: [{ id: "eu" }] });
    const eu = world.node({ path: "shop.eu", children: [{ id: "x" }] });
    const x = world.node({ path: "shop.eu.x" });
    await world.up(shop, eu, x);
    shop.serve(orders, handlers(shop));
    const answer = x.request(orders.reserve, { sku: "A1", qty: 1 }, { timeoutMs: 60_000 });
    await world.run(100);
    eu.serve(orders, handlers(eu));
    // In its next session it is sent again.
    const process = world.processOf(x);
    process.passes = () => false;
    await world.run(10_000);
    process.passes = () => true;
    await world.run(5_000);
    open({ reserved: 1 });
    expect(await world.settle(answer)).toEqual({ reserved: 1 });
    expect(ran).toEqual(["shop"]);
  });

  it("in another version than is served: the caller learns both", async () => {
    const { world, shop, eu } = await family();
    const next = contract("orders", 2, { reserve: operation<{ sku: string }, { reserved: number }>() });
    const withdraw = eu.serve(next, { reserve: () => ({ reserved: 1 }) });
    const outcome = await world.settle(shop.tryCommand("eu", orders.reserve, { sku: "A1", qty: 1 }));
    expect(outcome).toMatchObject({ status: "notStarted", error: { code: "CONTRACT_MISMATCH" } });
    expect(outcome.status !== "completed" && outcome.error.message).toContain("orders@1.reserve");
    expect(outcome.status !== "completed" && outcome.error.message).toContain("orders@2");
    // Both are served while callers change over.
    eu.serve(orders, { reserve: ({ qty }) => ({ reserved: qty }), refresh: () => undefined });
    expect(await world.settle(shop.command("eu", orders.reserve, { sku: "A1", qty: 5 }))).toEqual({ reserved: 5 });
    expect(await world.settle(shop.command("eu", next.reserve, { sku: "A1" }))).toEqual({ reserved: 1 });
    withdraw();
  });

  it("with schemas: both directions are checked at the node that serves", async () => {
    const { world, shop, eu } = await family();
    eu.serve(sums, { half: (value) => (value === 0 ? "nothing" : String(value / 2)) });
    expect(await world.settle(shop.command("eu", sums.half, "8"))).toBe(4);
    const failed = async (input: string) => {
      const outcome = await world.settle(shop.tryCommand("eu", sums.half, input));
      return outcome.status === "completed" ? null : [outcome.status, outcome.error.code, outcome.error.message];
    };
    expect(await failed("eight")).toEqual(["notStarted", "INVALID_INPUT", "sums@1.half at shop.eu: no number"]);
    expect(await failed("0")).toEqual(["failed", "INVALID_RESULT", "sums@1.half at shop.eu: no number"]);
  });

  it("can be asked for, with the fields of schemas that offer them", async () => {
    const { world, shop, eu } = await family();
    const jsonSchema = { input: () => ({ type: "string" }), output: () => ({ type: "number" }) };
    const described = { "~standard": { ...number["~standard"], jsonSchema } };
    eu.serve(contract("areas", 3, { side: operation({ input: described, output: described }) }), { side: String });
    eu.serve(orders, { reserve: () => ({ reserved: 1 }), refresh: () => undefined });
    expect(await world.settle(shop.describe("eu"))).toEqual([
      { command: "areas@3.side", input: { type: "string" }, output: { type: "number" } },
      { command: "orders@1.reserve", input: null, output: null },
      { command: "orders@1.refresh", input: null, output: null },
    ]);
  });
});

describe("bad input", () => {
  it("names option, value and rule", async () => {
    const { eu } = await family();
    expect(() => contract("or ders", 1, orders)).toThrow("name must be a letter, then up to 31 letters");
    expect(() => contract("orders", 0, orders)).toThrow("version must be an integer >= 1, got 0");
    expect(() => contract("orders", 1, {})).toThrow("operations must be at least one operation");
    const handlers = { reserve: () => ({ reserved: 1 }), refresh: () => undefined };
    // @ts-expect-error a handler is missing
    expect(() => eu.serve(orders, { refresh: () => undefined })).toThrow("handlers.reserve must be a function");
    eu.serve(orders, handlers);
    expect(() => eu.serve(orders, handlers)).toThrow("contract must be one that is not served yet");
  });
});

it("types: wrong operations, inputs and results do not compile", async () => {
  const { shop } = await family();
  const typed = (): unknown => [
    // @ts-expect-error no such operation
    orders.cancel,
    // @ts-expect-error qty is a number
    shop.command("eu", orders.reserve, { sku: "A1", qty: "2" }),
    // @ts-expect-error qty is missing
    shop.request(orders.reserve, { sku: "A1" }),
  ];
  expect(typeof typed).toBe("function");
  type Result = Awaited<ReturnType<typeof half>>;
  const half = () => shop.command("eu", sums.half, "8");
  expectTypeOf<Result>().toEqualTypeOf<number>();
  type Handlers = ServiceHandlers<typeof sums>;
  expectTypeOf<Parameters<Handlers["half"]>[0]>().toEqualTypeOf<number>();
  expectTypeOf<ReturnType<Handlers["half"]>>().toEqualTypeOf<string | PromiseLike<string>>();
});

describe("the errors of a contract are declared by types alone", () => {
  interface Errors {
    TOO_SMALL: { readonly least: number };
    CLOSED: undefined;
  }
  const halves = contract("halves", 1, {
    typed: operation<string, number, Errors>(),
    checked: operation<typeof number, typeof number, Errors>({ input: number, output: number }),
  });

  it("beside types and beside schemas: a code tells its details", async () => {
    const { world, shop, eu } = await family();
    const fail = (): never => {
      throw new HandlerError("TOO_SMALL", { details: { least: 2 } });
    };
    eu.serve(halves, { typed: fail, checked: fail });
    for (const each of [halves.typed, halves.checked]) {
      const failure = failureOf(each, await world.failure(shop.command("eu", each, "1")));
      if (failure?.code !== "TOO_SMALL") throw new Error("another failure");
      expectTypeOf(failure.details).toEqualTypeOf<Errors["TOO_SMALL"]>();
      expect(failure.details.least).toBe(2);
      const outcome = await world.settle(shop.tryCommand("eu", each, "1"));
      if (outcome.status === "completed" || outcome.error.handlerCode !== "TOO_SMALL")
        throw new Error("another outcome");
      expectTypeOf(outcome.error.details).toEqualTypeOf<Errors["TOO_SMALL"]>();
    }
  });

  it("others are texts whose details are unknown; without declared ones all are", () => {
    const typed = (error: unknown): void => {
      const failure = failureOf(halves.checked, error);
      // @ts-expect-error it may be CLOSED, or one that is not declared
      void failure?.details.least;
      if (failure?.code === "CLOSED") expectTypeOf(failure.details).toEqualTypeOf<undefined>();
      expectTypeOf(failureOf(sums.half, error)?.code).toEqualTypeOf<string | undefined>();
    };
    expect(typeof typed).toBe("function");
    // Input and output stay those of the schemas.
    expectTypeOf<Parameters<ServiceHandlers<typeof halves>["checked"]>[0]>().toEqualTypeOf<number>();
  });
});
