/** Errors and shared objects in a context or a checkpoint are the same after a load, without their secrets. */
import { expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine, fromPromise, sendParent, sendTo } from "xstate";
import {
  actorKind,
  type AppOptions,
  fromTask,
  HandlerError,
  operation,
  startApp,
  task,
  taskFailureOf,
} from "../../src/app.js";
import { createNode, contract, failureOf, memoryTransport } from "../../src/index.js";
import { shopOn } from "./storages.js";

type Declined = { DECLINED: { reason: string; until: Date } };
const DETAILS = { reason: "expired", until: new Date(0) };

function decline(): never {
  throw new HandlerError("DECLINED", { details: DETAILS, retryable: false });
}

const tooMany = () =>
  Object.assign(new Error("GET https://shop:hunter2@crm.example failed"), {
    status: 429,
    token: "t-1",
    request: { key: "k-1" },
  });

/** Returns what the machine puts into `seen` at the event `look`, before and after a restart. */
async function seenAroundRestart(machine: AnyStateMachine, options: Partial<AppOptions> = {}): Promise<unknown[]> {
  const kind = actorKind("thing", machine);
  const shop = { ...(await shopOn("a folder")), logger: "silent", actors: [kind], ...options } as const;
  await using first = await startApp(shop);
  for (const id of ["awake", "slept"]) {
    await first.actors.of(kind).create(id);
    await first.actors.of(kind).until(id, "ready");
  }
  const before = await first.actors.of(kind).send("awake", { type: "look" });
  await first.stop();
  await using second = await startApp(shop);
  return [before.context.seen, (await second.actors.of(kind).send("slept", { type: "look" })).context.seen];
}

function keeping(src: unknown, look: (error: never, again: unknown) => unknown): AnyStateMachine {
  const keep = assign(({ event }) => ({ error: event["error"], again: event["error"] }));
  const ready = {
    on: { look: { actions: assign({ seen: ({ context }) => look(context["error"] as never, context["again"]) }) } },
  };
  const states = { calling: { invoke: { src, onError: { target: "ready", actions: keep } } }, ready };
  return createMachine({ context: {}, initial: "calling", states } as never);
}

it("keeps an error's simple fields, also those of its cause, and no secret", async () => {
  const failing = fromPromise(() => Promise.reject(new Error("the sync has failed", { cause: tooMany() })));
  const look = (error: { cause: ReturnType<typeof tooMany> }, again: unknown) => {
    const { status, message, token, request } = error.cause;
    return { status, message, token, request, isOne: error === again };
  };
  const [before, after] = await seenAroundRestart(keeping(failing, look));
  expect(before).toMatchObject({ status: 429, isOne: true });
  expect(after).toEqual({ status: 429, message: "GET https://***@crm.example failed", isOne: true });
});

it("narrows a task's kept error with taskFailureOf", async () => {
  const charge = task("charge", operation<void, void, Declined>());
  const machine = keeping(fromTask(charge), (error) => taskFailureOf(charge, error));
  const [before, after] = await seenAroundRestart(machine, { tasks: charge.handler(decline) });
  expect(before).toMatchObject({ code: "DECLINED", details: { reason: "expired" } });
  expect(after).toEqual(before);
});

it("narrows a call's kept error with failureOf", async () => {
  const bank = contract("bank", 1, { charge: operation<void, void, Declined>() });
  await using node = createNode({
    path: "bank",
    transport: memoryTransport(),
  });
  node.serve(bank, { charge: decline });
  await node.start();
  const machine = keeping(
    fromPromise(() => node.call("bank", bank.charge, undefined)),
    (error) => failureOf(bank.charge, error),
  );
  const failure = { code: "DECLINED", details: DETAILS, retryable: false };
  expect(await seenAroundRestart(machine)).toEqual([failure, failure]);
});

it("keeps an object that a context holds twice as one, also in a child machine", async () => {
  const context = () => {
    const items = [{ sku: "a" }, { sku: "b" }];
    return { items, selected: items[1], twin: { sku: "b" } };
  };
  const places = ({ items, selected, twin }: ReturnType<typeof context>) =>
    [selected, twin].map((item) => items.indexOf(item as never));
  const child = createMachine({
    context,
    on: { look: { actions: sendParent(({ context: own }) => ({ type: "saw", places: places(own) })) } },
  });
  const on = {
    look: { actions: sendTo("cart", { type: "look" }) },
    saw: { actions: assign({ seen: ({ context: own, event }) => [places(own as never), event["places"]] }) },
  };
  const machine = createMachine({
    context,
    invoke: { id: "cart", src: child },
    initial: "ready",
    states: { ready: { on } },
  } as never);
  const seen = [
    [1, -1],
    [1, -1],
  ];
  expect(await seenAroundRestart(machine)).toEqual([seen, seen]);
});

it("keeps the simple fields of an error in a checkpoint, and stores a failure without its password", async () => {
  const sync = task("sync", operation<void, void>(), { retry: { maxAttempts: 2, initialDelayMs: 1 } });
  const seen: unknown[] = [];
  const tasks = sync.handler(async ({ checkpoint }) => {
    const { error } = await checkpoint("call", () => ({ error: tooMany() }));
    seen.push([error.status, error.token]);
    throw new Error("the sync has failed", { cause: tooMany() });
  });
  await using app = await startApp({ name: "shop", storage: "memory", logger: "silent", tasks });
  await expect((await app.tasks.create(sync, undefined, { id: "s-1" })).result).rejects.toThrow("the sync has failed");
  expect(seen.at(-1)).toEqual([429, undefined]);
  const stored = JSON.stringify(await app.tasks.get("s-1"));
  expect([stored.includes("crm.example"), stored.includes("hunter2")]).toEqual([true, false]);
});
