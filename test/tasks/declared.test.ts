/** Tasks that are declared with `task`: their types, defaults and schemas. */
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { HandlerError, operation } from "../../src/index.js";
import { task, taskFailureOf, tasks } from "../../src/services.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

const charge = task("charge", operation<{ cents: number }, { receipt: string }, { DECLINED: { limit: number } }>(), {
  retry: { maxAttempts: 5, initialDelayMs: 10 },
});
const ping = task("ping", operation());
const double = task("double", operation({ input: z.string().transform(Number), output: z.number().max(100) }));

test.for(ENGINES)("$name: a declaration types input, result and errors, and supplies defaults", async (engine) => {
  const { world, shop, a } = await hostedTree({ engine });
  const board = tasks(shop);
  const handlers = {
    ...charge.handler(({ input }) => {
      if (input.cents > 100) throw new HandlerError("DECLINED", { details: { limit: 100 }, retryable: false });
      return { receipt: `r${input.cents}` };
    }),
    ...ping.handler(async () => {}),
  };
  await world.settle(tasks(a).work(handlers));
  const { id, result } = await world.settle(board.create(charge, { cents: 5 }, { retry: { jitter: 0.5 } }));
  expectTypeOf(result).resolves.toEqualTypeOf<{ receipt: string }>();
  expect((await world.settle(board.result(charge, id))).receipt).toBe("r5");
  expect(await world.settle(board.get(charge, id))).toMatchObject({
    attemptsMax: 5,
    input: { cents: 5 },
    result: { receipt: "r5" },
  });
  expect([await world.settle(board.get(ping, id)), await world.settle(board.get("unknown"))]).toEqual([null, null]);
  const error = await world.failure((await world.settle(board.push("shop.a", charge, { cents: 500 }))).result);
  const failure = taskFailureOf(charge, error);
  expect(failure?.code === "DECLINED" && failure.details.limit).toBe(100);
  expect(taskFailureOf(ping, error)).toBeUndefined();
});

test("schemas reject input at the creator, and fail a task for good at the worker", async () => {
  const { world, shop, a } = await hostedTree();
  const board = tasks(shop);
  await world.settle(tasks(a).work(double.handler(({ input }) => input * 2)));
  const run = async (input: string) => (await board.create(double, input)).result;
  expect(await world.settle(run("21"))).toBe(42);
  expect(await world.failure(run(21 as never))).toMatchObject({ code: "INVALID_OPTION", option: "input" });
  const final = (code: string) => ({
    message: expect.stringContaining("attempt 1 failed") as string,
    failure: { code },
  });
  expect(await world.failure(run("99"))).toMatchObject(final("INVALID_RESULT"));
  const untyped = await world.settle(board.create({ type: "double", input: 21 }));
  expect(await world.failure(untyped.result)).toMatchObject(final("INVALID_INPUT"));
});

test("a bad declaration is rejected when it is made", () => {
  expect(() => task("", operation())).toThrow("name must be");
  expect(() => task("t", operation(), { rateLimit: { max: -1, perMs: 1 } })).toThrow("rateLimit.max must be");
  expect(() => task("t", operation(), { id: "one" } as never)).toThrow("defaults.id must be");
});

/** The compiler runs this one. */
export async function wrongUses(board: ReturnType<typeof tasks>): Promise<void> {
  // @ts-expect-error -- the input has the wrong type
  await board.create(charge, { cents: "5" });
  // @ts-expect-error -- the input is missing
  await board.create(charge);
  // @ts-expect-error -- the result has the wrong type
  charge.handler(() => ({ receipt: 1 }));
  // @ts-expect-error -- the handler gets the transformed input
  double.handler(({ input }) => input.length);
}
