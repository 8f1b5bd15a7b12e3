/** Episodes in which the faulty child uses too much of what it is granted. */
import { locks, stores, tasks } from "../../../src/services.js";
import { wholeStore } from "../../../src/coordination/store/store.js";
import { packValue } from "../../../src/tasks/client/task-values.js";
import { isWithin } from "../fleet/plan.js";
import { BYTES_MAX } from "./plan.js";
import { RawClient } from "./raw-client.js";
import { settle } from "./stage.js";
import { STOCK_MS, type Tree } from "./tree.js";

/** One of the things that a quota counts. */
interface Kind {
  readonly service: string;
  /** Returns a request for one more. */
  add(name: string, value: string): object;
  /** Returns the same requests as one, where the service has a way. */
  join?(requests: readonly object[]): object;
  /** Returns the size of the value of each that the child has, as the root's clients see it. */
  sizes(): Promise<readonly number[]>;
}

const LOOPS = 120;
const LARGE_VALUE = "x".repeat(0.4 * BYTES_MAX);

function kindsOf(tree: Tree): Readonly<Record<string, Kind>> {
  const { faultyPath } = tree;
  const lengthOf = (value: unknown): number => (typeof value === "string" ? value.length : 0);
  const batch = (requests: readonly object[]): object => ({ type: "batch", requests });
  return {
    keys: {
      service: "store",
      add: (key, value) => ({ type: "store.put", key, value }),
      join: (puts) => ({
        type: "store.transaction",
        compare: [],
        success: puts.map((put) => ({ ...put, type: "put" })),
        failure: [],
      }),
      sizes: async () => {
        const { entries } = await wholeStore(tree.root.node).list("");
        return entries.filter(({ by }) => by !== null && isWithin(by, faultyPath)).map(({ value }) => lengthOf(value));
      },
    },
    locks: {
      service: "locks",
      add: (name) => ({ type: "lock.acquire", owner: name, id: 1, locks: [{ name, mode: "write" }], timeoutMs: 0 }),
      sizes: async () => (await locks(tree.root.node).list({ prefix: "sites/leeds/" })).map(() => 0),
    },
    workers: {
      service: "tasks",
      add: (name, metadata) => {
        const worker = `${faultyPath}#${name.replace("sites/leeds/", "")}`;
        return {
          type: "worker.register",
          worker,
          types: ["print/leeds"],
          capabilities: {},
          slots: 1,
          isPulling: true,
          metadata: packValue("metadata", metadata),
        };
      },
      join: batch,
      sizes: async () => {
        const workers = await tasks(tree.root.node).workers();
        return workers.filter(({ path }) => path === faultyPath).map(({ metadata }) => lengthOf(metadata));
      },
    },
    tasks: {
      service: "tasks",
      add: (id, input) => ({
        type: "task.create",
        task: { id, type: "report/leeds", input: packValue("input", input) },
      }),
      join: batch,
      sizes: async () => {
        const waiting = await tasks(tree.root.node).list({ type: "report/leeds", state: "waiting" });
        const values = await Promise.all(waiting.map(({ id }) => tasks(tree.root.node).values(id)));
        return values.map(({ input }) => lengthOf(input));
      },
    },
  };
}

/** Fills each quota, in half of the runs again under a new root, and then frees it. */
export async function fillQuotas(tree: Tree): Promise<void> {
  const { stage, plan } = tree;
  const { dice, history } = stage;
  const raw = await stage.expect("child-served", "a lease", new RawClient(tree.faulty.node).open("fill", 60_000));
  const isLarge = dice.chance(0.3);
  const names: string[] = [];
  const request = (kind: Kind): object => {
    names.push(`sites/leeds/${names.length}`);
    return kind.add(names.at(-1) ?? "", isLarge ? LARGE_VALUE : "");
  };
  const fill = async (noun: string, kind: Kind): Promise<void> => {
    const burst = Array.from({ length: dice.pick([2, plan.itemsMax + 2]) }, () => request(kind));
    await raw.propose(kind.service, kind.join !== undefined && dice.chance(0.5) ? [kind.join(burst)] : burst);
    let reply = await raw.propose(kind.service, [request(kind)]);
    for (let sent = 0; reply.codes.length === 0 && sent < plan.itemsMax; sent++)
      reply = await raw.propose(kind.service, [request(kind)]);
    const sizes = await kind.sizes();
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    const usage = `${sizes.length} of ${plan.itemsMax} ${noun} with ${bytes} bytes, and the last answer was ${reply.text}`;
    history.note(`the child has ${usage}`);
    const isFull = sizes.length === plan.itemsMax || bytes + LARGE_VALUE.length > BYTES_MAX;
    const fits = sizes.length <= plan.itemsMax && bytes <= BYTES_MAX;
    if (!isFull || !fits || reply.codes[0] !== "QUOTA_EXCEEDED") history.breaks("quota", `the child has ${usage}`);
  };
  const fillAll = (): Promise<unknown> =>
    stage.expect(
      "quota",
      "filling",
      Promise.all(Object.entries(kindsOf(tree)).map(([noun, kind]) => fill(noun, kind))),
    );

  await fillAll();
  await tree.expectSiblingsServed();
  if (dice.chance(0.5)) {
    let isRenewing = true;
    const renew = (): void => {
      if (isRenewing) void raw.renew().then(() => stage.clock.setTimeout(renew, 500));
    };
    renew();
    await tree.replaceRoot();
    await stage.eventually("child-served", "its lease", async () => {
      const { isServed, text } = await raw.renew();
      if (!isServed) throw new Error(text);
    });
    await fillAll();
    isRenewing = false;
  }
  const free = async (): Promise<void> => {
    const { node } = tree.faulty;
    await raw.leave();
    for (const { key } of (await stores(node).list("sites/leeds/")).entries) await stores(node).delete(key);
    for (const { id } of await tasks(tree.root.node).list({ type: "report/leeds", state: "waiting" }))
      await tasks(node).cancel(id);
  };
  await stage.expect("child-served", "freeing its quotas", free());
}

/** Keeps far more requests in flight than the root can run, while the siblings ask for the same. */
export async function loopTightly(tree: Tree): Promise<void> {
  const { stage, faulty, siblings } = tree;
  let isLooping = true;
  let answers = 0;
  const loop = async (): Promise<void> => {
    const end = await settle(faulty.node.request("stock", undefined, { timeoutMs: 10 * STOCK_MS }));
    if ("value" in end) answers++;
    else await stage.sleep(STOCK_MS);
    if (isLooping) await loop();
  };
  const loops = Array.from({ length: LOOPS }, loop);
  const reads = Array.from({ length: LOOPS / 4 }, () => settle(stores(faulty.node).get("motd")));
  await stage.clock.advance(STOCK_MS);
  const asked = siblings.map(({ node }) => node.request("stock"));
  await stage.expect("siblings-served", "requests beside a tight loop", Promise.all(asked), 2.5 * STOCK_MS);
  await tree.expectSiblingsServed();
  isLooping = false;
  await stage.expect("child-served", "the end of its loops", Promise.all([...loops, ...reads]));
  if (answers === 0) stage.history.breaks("child-served", "none of its loops was answered");
}
