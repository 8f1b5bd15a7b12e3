/** Whatever a user gets wrong ends with an error that has a code and says what to do; nothing of it waits, or counts in silence. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { memoryLog } from "../../src/index.js";
import { barriers, elections, hosting, type HostingOptions, locks, stores } from "../../src/services.js";
import { hostedTree } from "./kit.js";

type Tree = Awaited<ReturnType<typeof hostedTree>>;

let tree: Tree;
beforeAll(async () => {
  tree = await hostedTree({ locks: { locksMax: 4, queueMax: 1 }, barriers: { barriersMax: 3 }, leaseMs: 5_000 });
});
afterAll(async () => {
  await tree.world.end(tree.a, tree.b);
  await tree.world.end(tree.shop);
});

async function failure(act: (tree: Tree) => PromiseLike<unknown>): Promise<unknown> {
  return tree.world.failure(Promise.resolve().then(() => act(tree)));
}

/** What plain JavaScript, or a value that was read from somewhere, may hand over. */
const wrong = (value: unknown): never => value as never;

describe("options that are wrong are named, with their value and the rule", () => {
  test.each<[message: string, act: (tree: Tree) => PromiseLike<unknown>]>([
    ['mode must be one of read, write, got "all"', ({ a }) => locks(a).acquire("x", { mode: wrong("all") })],
    ["lock.mode must be one of", ({ a }) => locks(a).acquire({ name: "x", mode: wrong("all") })],
    ["lock must be an object", ({ a }) => locks(a).acquire(wrong(undefined))],
    ["owner must be a non-empty string", ({ a }) => locks(a).acquire("x", { owner: wrong(3) })],
    ["signal must be an AbortSignal", ({ a }) => locks(a).acquire("x", { signal: wrong({}) })],
    ["timeout must be one of the options", ({ a }) => locks(a).acquire("x", wrong({ timeout: 3 }))],
    ["options must be an object", ({ a }) => barriers(a).open("x", wrong(undefined))],
    ["participants must be an array", ({ a }) => barriers(a).open("x", { participants: wrong("3") })],
    ["threshold.fraction must be", ({ a }) => barriers(a).open("x", { participants: 2, threshold: wrong({}) })],
    ["onTimeout must be one of", ({ a }) => barriers(a).open("x", { participants: 2, onTimeout: wrong("end") })],
    ["onCrash must be one of", ({ a }) => barriers(a).open("x", { participants: 2, onCrash: wrong("end") })],
    ["name must be a non-empty string", ({ a }) => elections(a).elect(wrong(undefined)).next()],
    ["id must be a non-empty string", ({ a }) => elections(a).elect("x", { id: "" }).next()],
    ["options.token must be an integer", ({ a }) => stores(a).put("x", 1, { token: wrong("3") })],
    ["prefix must be a text", ({ a }) => stores(a).watch(wrong(null)).next()],
    ["prefix must be a text", ({ a }) => stores(a).list(wrong({ prefix: "x" }))],
    ["options.isLeased must be", ({ a }) => stores(a).put("x", 1, { isLeased: wrong("no") })],
    ["limt must be one of the options", ({ a }) => stores(a).list("", wrong({ limt: 3 }))],
    ["timeoutMs must be", ({ a }) => stores(a).get("x", { timeoutMs: -1 })],
    ["compare[0] must be a key with", ({ a }) => stores(a).transaction({ compare: [{ key: "x", value: undefined }] })],
    ["change must be a function", ({ a }) => stores(a).update("x", wrong(3))],
    [
      "success[0].type must be one of",
      ({ a }) => stores(a).transaction({ success: [wrong({ type: "add", key: "x" })] }),
    ],
    ["compare[0].versoin must be", ({ a }) => stores(a).transaction({ compare: [wrong({ key: "x", versoin: 1 })] })],
  ])("%s", async (message, act) => {
    expect(await failure(act)).toMatchObject({
      code: "INVALID_OPTION",
      message: expect.stringContaining(message),
    });
  });

  test.each<[message: string, options: HostingOptions]>([
    ["locks.max must be one of the options", { locks: wrong({ max: 3 }) }],
    ["locks.queueMax must be an integer", { locks: { queueMax: 0 } }],
    ["locks.lockDelayMs must be", { locks: { lockDelayMs: -1 } }],
    ["locks.victim must be one of", { locks: { victim: wrong("me") } }],
    ["barriers.barriersMax must be an integer", { barriers: { barriersMax: 0.5 } }],
    ["elections must be an object", { elections: wrong(3) }],
    ["store.keysMax must be an integer", { store: { keysMax: wrong("3") } }],
  ])("%s", (message, options) => {
    expect(() => hosting(memoryLog(), options)).toThrowError(message);
  });

  test("log must be an object", () => {
    expect(() => hosting(wrong(undefined))).toThrowError("log must be an object");
    expect(() => hosting(wrong({}))).toThrowError("log must be an object with the methods open");
  });
});

describe("requests that cannot be are refused, with what to do instead", () => {
  test.each<[what: string, reason: string, remedy: string, act: (tree: Tree) => Promise<unknown>]>([
    [
      "an upgrade of a read lock",
      "UPGRADE",
      "release it first",
      async ({ a }) => {
        await using _ = await locks(a).acquire("up", { owner: "job", mode: "read" });
        await locks(a).acquire("up", { owner: "job" });
      },
    ],
    [
      "the token of a lock that was given back",
      "UNKNOWN_TOKEN",
      "acquire it again",
      async ({ a }) => {
        const held = await locks(a).acquire("back");
        await held.release();
        await held.downgrade();
      },
    ],
    [
      "a full queue",
      "QUEUE_FULL",
      "raise the limit",
      async ({ shop, a, b }) => {
        await using _ = await locks(a).acquire("full");
        const end = new AbortController();
        const waits = [b, shop].map((node) => locks(node).acquire("full", { signal: end.signal }));
        await Promise.race(waits).finally(() => {
          end.abort();
          return Promise.allSettled(waits);
        });
      },
    ],
    ["too many locks", "TOO_MANY_LOCKS", "release some", ({ a }) => locks(a).acquire(["1", "2", "3", "4", "5"])],
    [
      "a barrier below itself",
      "CYCLE",
      "self → self",
      ({ a }) => barriers(a).open("self", { participants: 1, parent: "self" }),
    ],
    [
      "a wrong participant",
      "WRONG_PARTICIPANT",
      "let it join first",
      async ({ a }) => {
        const barrier = await barriers(a).open("named", { participants: ["x"] });
        await barrier.arrive({ participant: "y" }).finally(() => barrier.remove());
      },
    ],
    ["too large a value", "VALUE_TOO_LARGE", "store it elsewhere", ({ a }) => stores(a).put("x", "x".repeat(70_000))],
  ])("%s", async (_, reason, remedy, act) => {
    expect(await failure(act)).toMatchObject({
      code: "REQUEST_REFUSED",
      reason,
      message: expect.stringContaining(remedy),
    });
  });

  test("a lease that is over", async () => {
    const { world, a, b } = tree;
    const held = await world.settle(locks(a).acquire("over"));
    const next = locks(b).acquire("over");
    world.processOf(a).stop();
    const later = await world.settle(next);
    world.processOf(a).continue();
    await world.run(10);
    expect(held.signal.reason).toMatchObject({
      code: "LEASE_LOST",
      message: expect.stringContaining("acquire them again"),
    });
    expect(await world.failure(held.downgrade())).toMatchObject({ code: "LEASE_LOST" });
    await world.settle(later.release());
  });
});
