/** What is measured on members of Raft, each a process. */
import { join } from "node:path";
import { initRaftCluster } from "fractal-tree/raft";
import { setTimeout as sleep } from "node:timers/promises";
import type { Reading } from "../harness/bench.js";
import { forkProgram, together } from "../harness/child-process.js";
import { quantile } from "../harness/rows.js";
import type { Acts, MemberInput } from "./member-process.js";

export interface Ground {
  readonly servers: string;
  readonly folder: string;
}

interface Member extends AsyncDisposable {
  readonly input: MemberInput;
  do<Act extends keyof Acts>(act: Act, ...argument: Parameters<Acts[Act]>): Promise<Awaited<ReturnType<Acts[Act]>>>;
}

let trees = 0;

async function start(input: MemberInput): Promise<Member> {
  const program = forkProgram(new URL("member-process.ts", import.meta.url), input);
  await program.message();
  return {
    input,
    do: async (act, ...[argument]) => ((await program.ask({ act, argument })) as { readonly answer: never }).answer,
    [Symbol.asyncDispose]: () => program.kill(),
  };
}

export async function startThree({ servers, folder }: Ground, silenceMs = 500) {
  const [members, tree] = [["a", "b", "c"], `t${++trees}`];
  const { cluster } = await initRaftCluster({ dir: join(folder, tree, "a"), member: "a", members });
  const starting = members.map((member) =>
    start({
      options: { cluster, member, members, dir: join(folder, tree, member), silenceMs },
      nats: { servers, tree },
    }),
  );
  const all = (await Promise.all(starting)) as [Member, Member, Member];
  await Promise.all(all.map((each) => each.do("join")));
  return { all, [Symbol.asyncDispose]: async () => together(...all)[Symbol.asyncDispose]() };
}

/** Kills the process that holds the log and leads all groups, again and again. */
export async function failovers(
  ground: Ground,
  {
    kills,
    silenceMs,
    isSmoke = false,
  }: { readonly kills: number; readonly silenceMs: number; readonly isSmoke?: boolean },
): Promise<readonly Reading[]> {
  await using three = await startThree(ground, silenceMs);
  const { all } = three;
  const [commitsMs, decisionsMs]: [number[], number[]] = [[], []];
  for (const act of ["stand", "decide"] as const) await all[0].do(act);
  for (let round = 0; round < kills; round++) {
    const [victim, heir, third] = all;
    await Promise.all([heir.do("stand"), third.do("append")]);
    await victim.do("leadAll");
    // Fails if a stall has let the heir take over already. That spoils a measurement, but not a smoke run.
    if (!isSmoke) await victim.do("decide");
    await sleep(Math.random() * 100);
    const killedMs = performance.now();
    await victim[Symbol.asyncDispose]();
    const timed = (into: number[]) => () => into.push(performance.now() - killedMs);
    await Promise.all([third.do("append").then(timed(commitsMs)), heir.do("decide").then(timed(decisionsMs))]);
    all.splice(0, 3, heir, third, await start(victim.input));
  }
  return [
    ...spread("kill to first commit", commitsMs),
    ...spread("kill to the next holder's first decision", decisionsMs),
  ];
}

function spread(what: string, timesMs: readonly number[]): readonly Reading[] {
  return [50, 99].map((percent) => ({
    case: `${what}, p${percent}`,
    unit: "ms",
    value: quantile(timesMs, percent / 100),
  }));
}

/** Each log has a holder and two other candidates. */
export async function idling(ground: Ground, groups: number, idleMs: number): Promise<readonly Reading[]> {
  await using three = await startThree(ground);
  const sum = async (act: "cpuMs" | "memoryBytes"): Promise<number> =>
    (await Promise.all(three.all.map((each) => each.do(act)))).reduce((total, each) => total + each);
  const percent = (): Promise<number> => idlePercent(() => sum("cpuMs"), idleMs);
  const beforeBytes = await sum("memoryBytes");
  const withoutLogs = await percent();
  await Promise.all(three.all.map((each) => each.do("standFor", groups)));
  const bytes = (await sum("memoryBytes")) - beforeBytes;
  return [
    { case: "CPU of all three", unit: "% of a core", value: await percent() },
    { case: "CPU of all three before any log", unit: "% of a core", value: withoutLogs },
    { case: "memory of a group in all three", unit: "kB", value: bytes / groups / 1_000 },
  ];
}

/** The floor of `idling`. */
export async function beating({ servers }: Ground, idleMs: number): Promise<readonly Reading[]> {
  const all = ["a", "b", "c"].map((member) =>
    forkProgram(new URL("beating-process.ts", import.meta.url), { servers, member }),
  );
  await using _ = together(...all);
  await Promise.all(all.map((each) => each.message()));
  const cpuMs = async (): Promise<number> =>
    (await Promise.all(all.map((each) => each.ask({})))).map(Number).reduce((total, each) => total + each);
  return [{ case: "CPU of all three", unit: "% of a core", value: await idlePercent(cpuMs, idleMs) }];
}

async function idlePercent(cpuMs: () => Promise<number>, idleMs: number): Promise<number> {
  await sleep(idleMs);
  const beforeMs = await cpuMs();
  await sleep(idleMs);
  return (100 * ((await cpuMs()) - beforeMs)) / idleMs;
}

/** Fills a folder, and returns what starts a new process on it. Its write-ahead log is a checkpoint with a snapshot, and entries. */
export async function restarts({ folder }: Ground, entries: number): Promise<() => Promise<readonly Reading[]>> {
  const input = { options: { dir: join(folder, "alone"), checkpointBytes: 1_000_000 }, nats: null };
  await using first = await start(input);
  await first.do("stand");
  await first.do("fill", entries);
  return async () => {
    await using member = await start(input);
    for (const act of ["stand", "decide"] as const) await member.do(act);
    return [{ case: "from raftLog() to the first decision", unit: "ms", value: await member.do("sinceStartMs") }];
  };
}
