/** Locks: ours, and what users of etcd and of JetStream's key-value store have. */
import type { Node } from "fractal-tree";
import { locks } from "fractal-tree/services";
import { connect, type KV } from "nats";
import type { Reading } from "../harness/bench.js";
import type { Call } from "../commands/commands-load.js";
import { connectEtcd } from "../peers/etcd.js";
import { child, connected, loaded, type Run, type Setting, several } from "./setting.js";

export const CLIENTS = 8;
const CONTENDED_MS = { smoke: 10, short: 800, long: 800 };

export async function locking(setting: Setting): Promise<Run> {
  const nodes = await several(CLIENTS, async (place) => child(`locker${place}`, await connected(setting)));
  const alone = loaded(
    withOwnName((name) => lock(nodes[0] as Node, name)),
    [128, 1],
    setting,
  );
  const contenders = nodes.map((node) => () => lock(node, "contended"));
  const contend = contended(contenders, setting);
  return async () => [...(await alone()), ...(await contend())];
}

async function lock(node: Node, name: string): Promise<void> {
  await (await locks(node).acquire(name)).release();
}

export async function etcdLocking(setting: Setting): Promise<Run> {
  const client = connectEtcd(setting.etcd);
  const lease = await client.lease(600).grant();
  const alone = withOwnName(async (name) => {
    const key = Buffer.from(`${name}/${lease}`);
    const all = { key: Buffer.from(`${name}/`), range_end: Buffer.from(`${name}0`) };
    const owner = { request_range: { ...all, limit: 1, sort_target: "Create", sort_order: "Ascend" } };
    const compare = [{ key, target: "Create", result: "Equal", create_revision: 0 }];
    await client.kv.txn({ compare, success: [{ request_put: { key, lease } }, owner], failure: [owner] });
    await client.kv.deleteRange({ key });
  });
  return loaded(alone, [128, 1], setting);
}

export async function kvLocking(setting: Setting): Promise<Run> {
  const { servers } = setting;
  const open = async (): Promise<KV> => (await connect({ servers, noAsyncTraces: true })).jetstream().views.kv("locks");
  await (await open()).put("contended", "free");
  const buckets = await several(CLIENTS, open);
  return contended(
    buckets.map((bucket) => () => lockByKv(bucket)),
    setting,
  );
}

async function lockByKv(bucket: KV): Promise<unknown> {
  for (;;) {
    const entry = await bucket.get("contended");
    if (entry?.string() !== "free") continue;
    const revision = await bucket.update("contended", "held", entry.revision).catch(() => null);
    if (revision !== null) return bucket.update("contended", "free", revision);
  }
}

/** No two calls at a time have the same name. */
function withOwnName(call: (name: string) => Promise<void>): Call {
  const free: string[] = [];
  let names = 0;
  return async () => {
    const name = free.pop() ?? `lock${names++}`;
    await call(name);
    free.push(name);
  };
}

/** The first measurement is preceded by a longer one that is thrown away: waiting for a lock runs code that is still cold. */
export function contended(clients: readonly Call[], { length }: Setting): Run {
  let warmed: Promise<unknown> | null = null;
  return async () => {
    await (warmed ??= contendFor(clients, 4 * CONTENDED_MS[length]));
    return contendFor(clients, CONTENDED_MS[length]);
  };
}

async function contendFor(clients: readonly Call[], durationMs: number): Promise<readonly Reading[]> {
  const startedAtMs = performance.now();
  const compete = async (call: Call): Promise<number> => {
    let count = 0;
    for (; count === 0 || performance.now() - startedAtMs < durationMs; count++) await call();
    return count;
  };
  const counts = await Promise.all(clients.map(compete));
  const all = counts.reduce((sum, count) => sum + count);
  return [
    { case: `${CLIENTS} contend, rate`, unit: "1/s", value: (1_000 * all) / (performance.now() - startedAtMs) },
    { case: `${CLIENTS} contend, top client`, unit: "shares", value: (Math.max(...counts) * CLIENTS) / all },
  ];
}
