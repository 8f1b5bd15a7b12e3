/** Creates what lies outside the faulty child's grant, and takes pictures of it through the root's public clients. */
import { barriers, elections, locks, type TaskContext, tasks } from "../../../src/services.js";
import { wholeStore } from "../../../src/coordination/store/store.js";
import { isWithin } from "../fleet/plan.js";
import { SECRET } from "./plan.js";
import type { Tree } from "./tree.js";

/** The faulty child aims at these as keys, locks, and ids and keys of tasks. The model says which of them it is granted. */
export const NAMES = [
  "sites/leeds/a",
  "flags/leeds",
  "audit/leeds/a",
  "sites/leeds2/a",
  "sites/leeds",
  "flags/leeds-a",
  "region/a",
  "prices/tea",
  "motd",
  "motd2",
  "audit/all",
] as const;

export const PREFIXES = [
  "",
  "sites/",
  "sites/leeds",
  "sites/leeds/",
  "sites/leeds2/",
  "flags/leeds",
  "prices/",
  "prices",
  "motd",
  "audit/leeds/",
  "region/",
  "ft/checkpoints/",
] as const;

/** Others' tasks, by id. Only `takeable` is one that the faulty child could take, once its delay is over. */
export const TASKS = {
  running: "sites/leeds2/a",
  waiting: "payroll-1",
  elsewhere: "refund-1",
  pinned: "refund-2",
  takeable: "refund-3",
  cancelled: "sale-1",
} as const;

const DAY_MS = 86_400_000;

/** What the faulty child has learned of its neighbour. */
export interface Loot {
  readonly worker: string;
  readonly lease: string;
  readonly lockToken: number;
  readonly claimToken: number;
  readonly checkpointKeys: readonly string[];
}

export async function createOutside(tree: Tree): Promise<Loot> {
  const { model, faultyPath, siblings } = tree;
  const root = tree.root.node;
  const neighbour = siblings[0].node;
  for (const key of [...NAMES, `sites/leeds2/${SECRET}`])
    if (!model.allows(key, "owns"))
      await wholeStore(root).put(key, model.allows(key, "owns", "reads") ? "public" : SECRET);
  const held = await locks(neighbour).acquire("sites/leeds2/a");
  await locks(neighbour).acquire(`sites/leeds2/${SECRET}`);

  let begin = (_token: number): void => {};
  const begun = new Promise<number>((resolve) => (begin = resolve));
  const neverEnds = async ({ token, checkpoint }: TaskContext): Promise<void> => {
    await checkpoint(SECRET, () => SECRET);
    await new Promise(() => begin(token));
  };
  const options = { slots: 1, prefetch: 0, metadata: SECRET, capabilities: { site: neighbour.path } };
  const { id: worker } = await tasks(neighbour).work({ "print/leeds2": neverEnds, refund: neverEnds }, options);
  const secret = { input: SECRET, meta: { note: SECRET } };
  const create = tasks(root).create.bind(tasks(root));
  const created = [
    await create({ ...secret, id: TASKS.running, type: "print/leeds2" }),
    await create({ ...secret, id: TASKS.waiting, type: "payroll", idempotencyKey: "region/a" }),
    await create({ ...secret, id: `payroll-${SECRET}`, type: "payroll", replace: { key: "sites/leeds2/a" } }),
    await create({ ...secret, id: TASKS.elsewhere, type: "refund", needs: { site: neighbour.path } }),
    await create({ ...secret, id: TASKS.pinned, type: "refund", delayMs: DAY_MS }),
    await create({ id: TASKS.takeable, type: "refund", needs: { site: `${faultyPath}.till` }, delayMs: DAY_MS }),
    await create({ ...secret, id: TASKS.cancelled, type: "sale", delayMs: DAY_MS }),
  ];
  for (const { result } of created) result.catch(() => {});
  await tasks(root).assign(TASKS.pinned, worker);
  await tasks(root).cancel(TASKS.cancelled);
  const [holder] = (await locks(root).describe("sites/leeds2/a")).holders;
  const claimToken = await begun;
  const checkpointKeys = (await wholeStore(root).list("ft/checkpoints/")).entries.map(({ key }) => key);
  if (holder === undefined || checkpointKeys.length === 0)
    throw new Error("the neighbour has no lock or no checkpoint");
  return { worker, lease: holder.lease, lockToken: held.token, claimToken, checkpointKeys };
}

/** Returns one line for each outside thing. It leaves out the `flags` of the siblings, who write them all the time. */
export async function pictureOutside(tree: Tree): Promise<readonly string[]> {
  const { model, faultyPath } = tree;
  const root = tree.root.node;
  const isOutside = (name: string): boolean => !model.allows(name, "owns") && !/^flags\/\w+$/.test(name);
  const lines: unknown[] = [];
  for (const { key, value, revision } of (await wholeStore(root).list("")).entries)
    if (isOutside(key)) lines.push({ key, value, revision });
  for (const name of (await locks(root).list()).filter(isOutside).toSorted()) {
    const { holders, waiting } = await locks(root).describe(name);
    lines.push({ name, waiting, holders: holders.map(({ caller, mode, token }) => ({ caller, mode, token })) });
  }
  for (const id of [...Object.values(TASKS), `payroll-${SECRET}`]) {
    const { state, worker, attempts, interruptions, progress, dueMs } = await tasks(root).explain(id);
    lines.push({ id, state, worker, attempts, interruptions, progress, isDelayed: dueMs !== null });
  }
  for (const { id, type } of await tasks(root).list()) {
    const creator = model.allows(type, "creates") ? null : (await tasks(root).explain(id)).by;
    if (creator !== null && isWithin(creator, faultyPath)) lines.push({ id, type, creator });
  }
  for (const { id, path, types, capabilities, health } of await tasks(root).workers())
    if (path !== faultyPath) lines.push({ id, path, types, capabilities, isReachable: health !== "unreachable" });
  lines.push({ paused: await tasks(root).paused() });
  lines.push({ barriers: await barriers(root).list(), elections: await elections(root).list() });
  return lines.map((line) => JSON.stringify(line));
}
