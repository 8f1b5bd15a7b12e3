/** What a confined child may ask of the root's services. */
import { describe, expect, test } from "vitest";
import { clientOf } from "../../../src/coordination/client/client.js";
import { wholeStore } from "../../../src/coordination/store/store.js";
import { hostContract } from "../../../src/coordination/host/host-contract.js";
import { type Node, operation } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { barriers, elections, locks, schedules, stores, task, type TaskContext, tasks } from "../../../src/services.js";
import { confinedContract } from "../../../src/confinement/confinement.js";
import { encodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import { workflows } from "../../../src/workflows.js";
import { confinedTree, LEASE_MS, shopGrant, verdictOf } from "./kit.js";

const forever = (): Promise<never> => new Promise(() => {});

async function propose(node: Node, service: string, request: unknown): Promise<unknown> {
  return await (await clientOf(node).lease()).propose({ service, request });
}

describe("the store", () => {
  test("a transaction needs every key, also in the branch that does not run", async () => {
    const { world, leeds } = await confinedTree();
    const own = { type: "put", key: "leeds/a", value: 1 } as const;
    const verdicts = [];
    for (const transaction of [
      { compare: [{ key: "prices/milk", exists: false }], success: [own] },
      { compare: [{ key: "york/a", exists: false }], success: [own] },
      { compare: [], success: [own], failure: [{ type: "get", key: "york/a" }] },
      { compare: [], success: [own, { type: "delete", key: "prices/milk" }] },
    ] as const)
      verdicts.push(await verdictOf(world, stores(leeds).transaction(transaction)));
    expect(verdicts).toEqual(["ok", "FORBIDDEN", "FORBIDDEN", "FORBIDDEN"]);
  });

  test("a watch or a list needs its whole prefix", async () => {
    const { world, leeds } = await confinedTree({ reads: ["menu"] });
    expect(await verdictOf(world, stores(leeds).watch("menu").next())).toBe("FORBIDDEN");
    expect(await verdictOf(world, stores(leeds).list("leeds"))).toBe("FORBIDDEN");
    expect(await verdictOf(world, stores(leeds).list("leeds/till"))).toBe("ok");
  });

  test("an answer that exceeds a message still arrives", async () => {
    const services = { store: { pageBytesMax: 4_000_000 } };
    const { world, leeds } = await confinedTree({ bytesMax: Infinity }, { services });
    for (let n = 0; n < 30; n++) await world.settle(stores(leeds).put(`leeds/${n}`, "x".repeat(60_000)));
    expect((await world.settle(stores(leeds).list("leeds/"))).entries).toHaveLength(30);
  });
});

describe("tasks", () => {
  test.for([
    { id: "york/1" },
    { idempotencyKey: "york/1" },
    { fairKey: "york/1" },
    { limit: { key: "york/1", max: 1 } },
    { debounce: { key: "york/1", delayMs: 1 } },
    { replace: { key: "york/1" } },
  ])("an id or key must be in owns: %j", async (options) => {
    const { world, leeds, york } = await confinedTree();
    const error = await world.failure(tasks(leeds).create({ type: "sale", ...options }));
    expect(error).toMatchObject({ reason: "FORBIDDEN", details: { path: "hq.leeds", grant: "owns" } });
    expect(await verdictOf(world, tasks(york).create({ type: "sale", ...options }))).toBe("ok");
  });

  test("a task cannot bring a term that only the root sets, or an id of another's lease", async () => {
    const { world, leeds, york } = await confinedTree();
    const { id } = await world.settle(tasks(york).create({ type: "sale" }));
    for (const spec of [{ id: "leeds/1", actor: { kind: "order", id: "1" } }, { id: `${id}0` }]) {
      const outcome = propose(leeds, "tasks", { type: "task.create", task: { ...spec, type: "sale" } });
      expect(await world.settle(outcome)).toMatchObject({ refusal: { code: "FORBIDDEN" } });
    }
  });

  test("a creation that outlives its lease keeps its id", async () => {
    const { world, hq, leeds } = await confinedTree();
    await world.settle(tasks(leeds).create({ type: "sale" }));
    world.processOf(hq).stop();
    const creating = tasks(leeds).create({ type: "sale" });
    await world.run(3 * LEASE_MS);
    world.processOf(hq).continue();
    expect(await verdictOf(world, creating)).toBe("ok");
  });

  test("a child reads its own tasks and those that it could take, and cancels only its own", async () => {
    const { world, hq, leeds, york } = await confinedTree();
    const create = async (node: Node, options: object) =>
      (await world.settle(tasks(node).create({ type: "refund", ...options }))).id;
    const ids = [
      await create(leeds, { type: "sale" }),
      await create(hq, { needs: { site: "hq.leeds" } }),
      await create(hq, { needs: { site: "hq.york" } }),
      await create(york, { type: "sale" }),
    ];
    const all = (act: (id: string) => Promise<unknown>) => Promise.all(ids.map((id) => verdictOf(world, act(id))));
    expect(await all((id) => tasks(leeds).explain(id))).toEqual(["ok", "ok", "FORBIDDEN", "FORBIDDEN"]);
    expect(await all((id) => tasks(leeds).values(id))).toEqual(["ok", "ok", "FORBIDDEN", "FORBIDDEN"]);
    expect(await all((id) => tasks(leeds).cancel(id))).toEqual(["ok", "FORBIDDEN", "FORBIDDEN", "FORBIDDEN"]);
  });

  test("a worker's site must lie in its own subtree, also after an update", async () => {
    const { world, leeds } = await confinedTree();
    const work = (site: string) => tasks(leeds).work({ refund: () => {} }, { capabilities: { site } });
    expect(await verdictOf(world, work("hq.leeds2"))).toBe("FORBIDDEN");
    const worker = await world.settle(work("hq.leeds.till"));
    expect(await verdictOf(world, worker.update({ capabilities: { site: "hq.york" } }))).toBe("FORBIDDEN");
  });

  test("a handler with slots of its own needs no further grant", async () => {
    const { world, leeds } = await confinedTree({ works: ["refund", "count"] });
    const handlers = { refund: () => {}, ...task("count", operation<void, void>()).handler(() => {}, { slots: 2 }) };
    expect(await verdictOf(world, tasks(leeds).work(handlers))).toBe("ok");
  });

  test("a blocked task gets help if creates has that type", async () => {
    const { world, hq, leeds } = await confinedTree({ creates: ["help"] });
    await world.settle(tasks(hq).work({ help: () => "fixed" }));
    await world.settle(tasks(leeds).work({ refund: ({ blocked }) => blocked({ message: "no cash" }) }));
    const { result } = await world.settle(tasks(hq).create({ type: "refund" }));
    expect(await world.settle(result)).toBe("fixed");
  });
});

describe("checkpoints", () => {
  test("a confined worker replays and removes them, without a rejection", async () => {
    const { world, hq, leeds, rejections } = await confinedTree();
    let paid = 0;
    await world.settle(
      tasks(leeds).work({
        refund: async ({ checkpoint, attempt }: TaskContext) => {
          const receipt = await checkpoint("pay", () => "x".repeat(100_000 + ++paid));
          if (attempt === 1) throw new Error("the printer is jammed");
          return receipt.length;
        },
      }),
    );
    const { result } = await world.settle(tasks(hq).create({ type: "refund" }));
    expect(await world.settle(result)).toBe(100_001);
    await world.run(1_000);
    expect([(await world.settle(wholeStore(hq).list("ft/"))).entries, rejections()]).toEqual([[], []]);
  });

  test("they count against its quota, and a sibling can neither read nor change them", async () => {
    const { world, hq, leeds, york } = await confinedTree({ bytesMax: 30_000, owns: ["*"] });
    let isStored = false;
    await world.settle(
      tasks(leeds).work({
        refund: async ({ checkpoint }: TaskContext) => {
          await checkpoint("pay", () => "x".repeat(20_000));
          isStored = true;
          await forever();
        },
      }),
    );
    await world.settle(tasks(hq).create({ type: "refund" }));
    await world.until(() => isStored);
    expect(await verdictOf(world, stores(leeds).put("leeds/a", "x".repeat(20_000)))).toBe("QUOTA_EXCEEDED");
    const { entries } = await world.settle(wholeStore(hq).list("ft/"));
    expect(entries).toHaveLength(2);
    for (const { key, value } of entries) {
      for (const attempt of [wholeStore(york).get(key), wholeStore(york).delete(key), wholeStore(york).put(key, value)])
        expect(await verdictOf(world, attempt)).toBe("FORBIDDEN");
    }
  });
});

test.for<[string, (node: Node) => Promise<unknown>]>([
  ["barriers", (node) => barriers(node).list()],
  ["elections", (node) => elections(node).elect("leeds/boss").next()],
  ["schedules", (node) => schedules(node).list()],
  ["workflows", (node) => workflows(node).list()],
  ["pauses", (node) => tasks(node).pause("sale")],
  ["lists", (node) => tasks(node).list()],
  ["ft.node.*", (node) => node.call("hq", "ft.node.detail")],
])("%s cannot be granted, and the rejection says so", async ([, attempt]) => {
  const all = ["*"];
  const { world, leeds } = await confinedTree({ owns: all, creates: all, calls: all, requests: all });
  expect(String(await world.failure(attempt(leeds)))).toContain("cannot be granted");
});

describe("quotas", () => {
  const adders: Record<string, (node: Node, n: number) => Promise<unknown>> = {
    keys: (node, n) => stores(node).put(`leeds/${n}`, n),
    locks: (node, n) => locks(node).acquire(`leeds/${n}`),
    workers: (node) => tasks(node).work({ refund: () => {} }),
    tasks: (node) => tasks(node).create({ type: "sale" }),
  };

  test("each kind has itemsMax of its own, for the whole subtree, also under a new root", async () => {
    const { world, hq, leeds, startRoot } = await confinedTree({ itemsMax: 2 });
    const till = world.node({ path: "hq.leeds.till" });
    await world.up(till);
    const addAll = (node: Node, n: number) =>
      Promise.all(Object.values(adders).map((add) => verdictOf(world, add(node, n))));
    expect([...(await addAll(leeds, 1)), ...(await addAll(till, 2))]).toEqual(Array(8).fill("ok"));
    expect(await addAll(leeds, 3)).toEqual(Array(4).fill("QUOTA_EXCEEDED"));
    await world.end(hq);
    await startRoot();
    expect(await addAll(till, 4)).toEqual(Array(4).fill("QUOTA_EXCEEDED"));
  });

  test("a released lock and an ended task make room at once", async () => {
    const { world, hq, leeds } = await confinedTree({ itemsMax: 1 });
    await world.settle(tasks(hq).work({ sale: () => {} }));
    for (let n = 0; n < 100; n++) {
      await world.settle((await world.settle(locks(leeds).acquire(`leeds/${n}`))).release());
      await world.settle((await world.settle(tasks(leeds).create({ type: "sale" }))).result);
    }
    expect((await world.settle(tasks(hq).stats())).tasks.completed).toBe(100);
  });

  test("a repeated creation finds its task in a full quota", async () => {
    const { world, leeds } = await confinedTree({ itemsMax: 1 });
    const create = () => world.settle(tasks(leeds).create({ type: "sale", idempotencyKey: "leeds/1" }));
    expect([(await create()).isNew, (await create()).isNew]).toEqual([true, false]);
  });

  test("the rejection names the limit", async () => {
    const { world, leeds } = await confinedTree({ bytesMax: 100 });
    const error = await world.failure(tasks(leeds).create({ type: "sale", input: "x".repeat(200) }));
    expect(String(error)).toContain("hq.leeds may not have more than 100 bytes of unfinished tasks");
    expect(error).toMatchObject({ details: { grant: "bytesMax", max: 100 } });
  });
});

describe("leases", () => {
  test("a child cannot keep another's lease alive", async () => {
    const { world, hq, leeds, york } = await confinedTree();
    await world.settle(locks(york).acquire("york/till"));
    const { name: lease } = await clientOf(york).lease();
    world.kill(york);
    for (let ms = 0; ms < 2 * LEASE_MS; ms += 1_000) {
      const renewal = leeds.request(hostContract.renew, {
        lease,
        told: 0,
        seen: [0, 0],
        wantedMs: 0,
        attachedBytesMax: 0,
      });
      expect(await world.settle(renewal)).toMatchObject({ status: "gone" });
      await world.run(1_000);
    }
    expect(await world.settle(locks(hq).tryAcquire("york/till"))).not.toBeNull();
  });

  test("a child cannot wrap its request in a wider grant, or in that of a sibling", async () => {
    const { world, leeds } = await confinedTree();
    const input = encodePayload({ service: "store", request: { type: "store.get", key: "york/a" } }, "input");
    const grant = JSON.stringify({ owns: ["*"], reads: [] });
    const ask = (node: Node, path: string) =>
      node.request(confinedContract.request, { path, grant, name: hostContract.ask.command, input });
    const till = world.node({ path: "hq.leeds.till" });
    await world.up(till);
    expect(await world.settle(ask(till, till.path))).toMatchObject({ refusal: { code: "FORBIDDEN" } });
    expect(await verdictOf(world, ask(leeds, "hq.york"))).toBe("HANDLER_FAILED");
  });
});

describe("a withdrawn grant", () => {
  test.for([
    ["idle", Infinity],
    ["busy", 100],
  ] as const)(
    "frees the lock of a child that is %s within a lease, and its holder knows first",
    async ([, everyMs]) => {
      const { world, hq, leeds, grants } = await confinedTree({ owns: ["leeds/*", "door"] });
      const held = await world.settle(locks(leeds).acquire("door"));
      grants.set("leeds", shopGrant("leeds"));
      const withdrawnMs = world.nowMs;
      let wasHolderTold: boolean | undefined;
      void locks(hq)
        .acquire("door")
        .then(() => (wasHolderTold = held.signal.aborted));
      const isTaken = (): boolean => wasHolderTold !== undefined;
      while (!isTaken() && world.nowMs - withdrawnMs <= LEASE_MS + 1_000) {
        if (everyMs < Infinity) await verdictOf(world, stores(leeds).put("leeds/a", 1));
        await world.run(100);
      }
      expect(wasHolderTold).toBe(true);
      expect(String(held.signal.reason)).toContain('may not use the lock "door"');
    },
  );

  test("ends a watch and a worker, and leaves those that are still granted", async () => {
    const { world, hq, leeds, grants } = await confinedTree({ works: ["refund", "count"] });
    const [prices, own] = [stores(leeds).watch("prices/").next(), stores(leeds).watch("leeds/").next()];
    const ended = prices.catch((error: { reason: string }) => error.reason);
    await world.settle(tasks(leeds).work({ count: () => {} }));
    await world.settle(tasks(leeds).work({ refund: () => {} }));
    grants.set("leeds", { ...shopGrant("leeds"), reads: [] });
    await world.run(LEASE_MS);
    await world.settle(stores(hq).put("leeds/note", 1));
    expect([await world.settle(ended), (await world.settle(own)).value]).toMatchObject(["FORBIDDEN", { value: 1 }]);
    expect((await world.settle(tasks(hq).workers())).map(({ types }) => types)).toEqual([["refund"]]);
  });

  test("takes nothing from a child whose holdings it still covers", async () => {
    const { world, leeds, grants } = await confinedTree();
    const held = await world.settle(locks(leeds).acquire("leeds/till"));
    grants.set("leeds", { owns: ["leeds/till"] });
    await world.run(3 * LEASE_MS);
    expect(held.signal.aborted).toBe(false);
  });
});

test("a rejection is logged once a minute for each child, and is a warning on the list of problems", async () => {
  const { world, hq, leeds, york, rejections } = await confinedTree();
  for (const shop of [leeds, leeds, york]) await verdictOf(world, stores(shop).put("prices/milk", 0));
  const texts = ["leeds", "york"].map(
    (id) => `hq.${id} may not write the key "prices/milk": add that to owns in the option confine of hq`,
  );
  expect(rejections()).toEqual(texts);
  const problems = await world.settle(new Observer(hq).read("attention", {}));
  expect(problems.map(({ state, text }) => [state, text])).toEqual(texts.map((text) => ["warning", text]));
  await world.run(60_000);
  await verdictOf(world, leeds.request("stock"));
  expect(rejections()).toHaveLength(3);
  await world.run(600_000);
  expect(await world.settle(new Observer(hq).read("attention", {}))).toEqual([]);
});

test("a busy confined worker causes no rejection", async () => {
  const { world, hq, leeds, rejections } = await confinedTree({ works: ["refund", "count"] });
  await world.settle(tasks(leeds).work({ refund: forever, count: () => {} }, { slots: 1 }));
  for (const type of ["refund", "count"]) await world.settle(tasks(hq).create({ type }));
  await world.run(300_000);
  expect(rejections()).toEqual([]);
});
