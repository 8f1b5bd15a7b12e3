/** Tasks that are declared with `task`: their types, defaults and schemas. */
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { HandlerError, operation } from "../../src/index.js";
import { task, taskFailureOf, tasks } from "../../src/services.js";
import { type DeclaredTaskOptions, specOf, type TaskDefaults } from "../../src/tasks/task-definition.js";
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

const DEBOUNCE = { key: "k", delayMs: 5 };
const ONE = { key: "k", max: 1 };
const TWO = { key: "k", max: 2 };
const OTHER = { key: "other", max: 3 };

test.for<readonly [TaskDefaults, DeclaredTaskOptions, object]>([
  [{ delayMs: 9 }, { runAt: 7 }, { runAtMs: 7 }],
  [{ delayMs: 9, replace: { key: "k" } }, { debounce: DEBOUNCE }, { debounce: DEBOUNCE }],
  [{ debounce: DEBOUNCE }, { delayMs: 0 }, { delayMs: 0 }],
  [{ debounce: DEBOUNCE }, { runAt: 7 }, { runAtMs: 7 }],
  [{ debounce: DEBOUNCE }, { id: "x" }, { id: "x" }],
  [{ debounce: DEBOUNCE }, { idempotencyKey: "x" }, { idempotencyKey: "x" }],
  [{ debounce: DEBOUNCE }, { replace: { key: "k" } }, { replace: { key: "k", cancelsRunning: false } }],
  [{ timeoutMs: 9 }, { timeoutMs: 7 }, { runMs: 7 }],
  [{ retry: { maxAttempts: 9, initialDelayMs: 9 } }, { retry: { maxAttempts: 7 } }, { attemptsMax: 7, backoffMs: 9 }],
  [{ retry: { maxDelayMs: 5 } }, { retry: { initialDelayMs: 7 } }, { backoffMs: 7, retry: { maxDelayMs: 7 } }],
  [{ retry: { initialDelayMs: 9 } }, { retry: { maxDelayMs: 7 } }, { backoffMs: 7, retry: { maxDelayMs: 7 } }],
  [{ limit: ONE }, { limits: [TWO] }, { limits: [TWO] }],
  [{ limits: [ONE, OTHER] }, { limit: TWO }, { limits: [TWO, OTHER], declaredLimits: ["permit other"] }],
  [{ limits: [{ ...ONE, perMs: 9 }] }, { rateLimit: { max: 2, perMs: 7 } }, { rateLimit: { ...TWO, perMs: 7 } }],
  [{ rateLimit: { max: 1, perMs: 9 } }, { limits: [{ ...TWO, perMs: 7 }] }, { limits: [{ ...TWO, perMs: 7 }] }],
])("the declared %j gives way to %j", ([defaults, options, terms]) => {
  expect(specOf(task("k", operation(), defaults), undefined, options)).toEqual({ id: "", type: "k", ...terms });
});

test.for<DeclaredTaskOptions>([
  { runAt: 7, delayMs: 7 },
  { retry: { initialDelayMs: 7, maxDelayMs: 5 } },
  { limit: ONE, limits: [TWO] },
  { limits: 7 as never },
  { retry: null as never },
])("a task's own options %j are still rejected", (options) => {
  const declared = task("k", operation(), { delayMs: 9, limit: OTHER, retry: { maxDelayMs: 9 } });
  expect(() => specOf(declared, undefined, options)).toThrow(expect.objectContaining({ code: "INVALID_OPTION" }));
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
