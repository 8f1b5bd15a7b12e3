/** Roots, and what it takes when one of them ends, or the holder of a lock. */
import { childProcess, createNode, elect, memoryLog, type Node } from "fractal-tree";
import { jetStreamLog } from "fractal-tree/nats";
import { hosting, locks } from "fractal-tree/services";
import { setTimeout as sleep } from "node:timers/promises";
import { PATIENCE_MS } from "../../test/support/patience.js";
import type { Program } from "../harness/child-process.js";
import { quantile } from "../harness/rows.js";
import { begin, child, connected, repeated, type Run, type Setting } from "./setting.js";

const KILLS = { smoke: 1, short: 5, long: 10 };
/** For a new candidate to read the log, milliseconds. */
const READING_MS = 300;

/** Is the root whenever it leads. Asked, it resigns and stands no more. */
export async function candidate(setting: Setting): Promise<Run> {
  const transport = await connected(setting);
  const election = elect("bench", { log: setting.tree === "memory" ? memoryLog() : jetStreamLog(transport) });
  const lead = async (): Promise<void> => {
    for await (const term of election) {
      await using root = createNode({ path: "bench", transport, ...hosting(term) });
      await root.start();
      await root.ended;
    }
  };
  void lead();
  return () => election.close().then(() => []);
}

export async function takeovers(setting: Setting): Promise<Run> {
  let root = await begin("candidate", setting);
  const leaf = await child("leaf", await connected(setting));
  const replace = async (end: (root: Program) => Promise<unknown>): Promise<number> => {
    await using former = root;
    root = await begin("candidate", setting);
    await sleep(READING_MS);
    const startedAtMs = performance.now();
    await end(former);
    await locks(leaf).list();
    return performance.now() - startedAtMs;
  };
  return async () => [
    { case: "resigned", unit: "ms", value: await replace((former) => former.ask({})) },
    { case: "killed", unit: "ms", value: await replace((former) => former.kill()) },
  ];
}

export async function killing(setting: Setting): Promise<Run> {
  const transport = await connected(setting);
  const root = createNode({ path: "bench", transport, ...hosting(jetStreamLog(transport)) });
  await root.start();
  const next = await child("next", await connected(setting));
  let holders = 0;
  return async () => {
    const delaysMs = await repeated(KILLS[setting.length], () => killHolder(`holder${holders++}`, root, next));
    return [{ case: "until the next has the lock, p99", unit: "ms", value: quantile(delaysMs, 0.99) }];
  };
}

async function killHolder(id: string, root: Node, next: Node): Promise<number> {
  await root.startChild({
    id,
    restart: "temporary",
    startTimeoutMs: PATIENCE_MS,
    start: childProcess(new URL("holder-process.js", import.meta.url)),
  });
  const pid = Number(await root.command(id, "hold", "mortal"));
  const granted = locks(next).acquire("mortal");
  while ((await locks(next).describe("mortal")).waiting === 0);
  const startedAtMs = performance.now();
  process.kill(pid, "SIGKILL");
  await using _ = await granted;
  return performance.now() - startedAtMs;
}
