/** How soon the root tells those who wait: at a barrier, and for changes of the store. */
import type { Node } from "fractal-tree";
import { type Barrier, barriers, stores } from "fractal-tree/services";
import type { Reading } from "../harness/bench.js";
import { median, quantile } from "../harness/rows.js";
import { child, connected, loaded, repeated, type Run, type Setting, several, WARMING_CALLS } from "./setting.js";

export const PARTICIPANTS = 1_000;
export const GENERATIONS = 5;

export async function storing(setting: Setting): Promise<Run> {
  const writer = stores(await child("writer", await connected(setting)));
  const watcher = stores(await child("watcher", await connected(setting)));
  let count = 0;
  let runs = 0;
  const putting = loaded(() => writer.put(`key${count++ % 128}`, count), [128], setting);
  return async () => {
    const puts = await putting();
    const changes = watcher.watch("watched", { after: (await writer.put("watched", 0)).revision });
    const delaysMs = await repeated(setting.operations ?? (runs++ === 0 ? WARMING_CALLS : 1_000), async () => {
      const startedAtMs = performance.now();
      const [seenAtMs] = await Promise.all([changes.next().then(() => performance.now()), writer.put("watched", 1)]);
      return seenAtMs - startedAtMs;
    });
    await changes.return?.();
    return [...puts, { case: "from put() to its watcher, p95", unit: "ms", value: quantile(delaysMs, 0.95) }];
  };
}

/** The nodes live only while they are measured: their heartbeats would trouble all others. */
export async function meeting(setting: Setting): Promise<Run> {
  const transport = await connected(setting);
  const participants = setting.length === "smoke" ? 16 : PARTICIPANTS;
  return async () => {
    const nodes = await several(participants, (place) => child(`p${place}`, transport));
    const readings = [await meet(nodes.slice(0, 8), participants), await meet(nodes, participants)];
    await Promise.all(nodes.map((node) => node.stop()));
    return readings;
  };
}

async function meet(nodes: readonly Node[], participants: number): Promise<Reading> {
  const opened = await Promise.all(nodes.map((node) => barriers(node).open("all", { participants })));
  const at = (place: number): Barrier => opened[place % opened.length] as Barrier;
  const arrive = (place: number): Promise<unknown> => at(place).arrive({ participant: `p${place}` });
  const delaysMs = await repeated(GENERATIONS, async () => {
    const others = several(participants - 1, arrive);
    while ((await at(0).describe()).arrived < participants - 1);
    const startedAtMs = performance.now();
    await Promise.all([arrive(participants - 1), others]);
    return performance.now() - startedAtMs;
  });
  await at(0).remove();
  for (const barrier of opened) barrier.close();
  return { case: `in ${nodes.length} nodes, until all are released`, unit: "ms", value: median(delaysMs) };
}
