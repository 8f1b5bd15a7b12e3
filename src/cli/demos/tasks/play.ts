/** The demo from start to end: a task for each file, two workers killed on the way, and a plain digest to compare with. */
import { createNode, type Node } from "../../../index.js";
import { hosting, type Tasks, tasks, type TasksOptions } from "../../../services.js";
import type { Story } from "../agreement/story.js";
import { digestOfAll, type FileDigest, FileDigester, listFiles } from "../demo/files.js";
import { formatCount } from "../../format.js";
import { Account, type Totals } from "./account.js";
import type { DigestOrder } from "./digester.js";
import type { Ground } from "./ground.js";

export interface TasksPlay {
  readonly folder: string;
  readonly limits: TasksOptions;
  readonly story: Story;
  readonly signal: AbortSignal;
}

export interface TasksResult extends Totals {
  readonly ok: boolean;
  readonly files: number;
  readonly killed: number;
  readonly digest: string;
  readonly plainDigest: string;
  readonly totalMs: number;
}

const WORKER_IDS = ["a", "b", "c", "d"];
/** Tasks on the board at a time: a folder may have more files than it takes. */
const OPEN_TASKS = 256;
const PATIENTLY = { timeoutMs: 60_000 };

export async function playTasks({ description, transport, log, start }: Ground, play: TasksPlay): Promise<TasksResult> {
  const { limits, story, signal } = play;
  const account = new Account((text) => story.say(text));
  const victims = new Set<string>();
  const isToDie = (task: string, { caller }: { readonly caller: string | null }): boolean => {
    if (victims.has(task)) return false;
    victims.add(task);
    story.say(`${caller} is killed in the middle of "${task}"; its supervisor will start it again.`);
    return true;
  };
  const children = WORKER_IDS.map((id) => ({ id, start, startTimeoutMs: PATIENTLY.timeoutMs }));
  await using root = createNode({
    logger: "silent",
    path: "digest",
    transport,
    children,
    requests: { isToDie, done: (task: string) => account.done(task) },
    ...hosting(log, { tasks: limits }),
  });
  signal.throwIfAborted();
  signal.addEventListener("abort", () => void root.stop());
  await root.start();
  story.say(`The root keeps the task queue ${description}.`);
  return { ...(await digestFolder(root, account, play)), killed: victims.size, totalMs: story.elapsedMs };
}

async function digestFolder(
  root: Node,
  account: Account,
  play: TasksPlay,
): Promise<Omit<TasksResult, "killed" | "totalMs">> {
  const { folder, story, signal } = play;
  const paths = (await listFiles(folder, signal)).map(({ path }) => path);
  await root.until("SYNCHRONIZED", PATIENTLY);
  const witness = await tasks(root).witness((entries) => entries.forEach((entry) => account.take(entry)));
  for (const id of WORKER_IDS) story.say(await greet(root, id));
  story.say(`${formatCount(paths.length)} files become a task each.`);
  const digest = await byWorkers(tasks(root), paths);
  story.say("The root claims the last task itself: to digest the folder alone, for comparison.");
  const plainDigest = await byHand(tasks(root), paths, play);
  await witness.close();
  const { totals } = account;
  const isWhole = totals.completed === WORKER_IDS.length + paths.length + 1 && totals.lost + totals.doubled === 0;
  return { ok: isWhole && digest === plainDigest, ...totals, files: paths.length, digest, plainDigest };
}

async function greet(root: Node, id: string): Promise<string> {
  await root.command(id, "registered", undefined, PATIENTLY);
  const { result } = await tasks(root).push<string>(`${root.path}.${id}`, { type: "hello" });
  return `${root.path}.${id} answers a pushed task from ${await result}.`;
}

async function byWorkers(board: Tasks, paths: readonly string[]): Promise<string> {
  const digests = new Map<string, FileDigest>();
  const risky = new Set([1, 2].map((thirds) => Math.floor((thirds * paths.length) / 3)));
  const rest = paths.entries();
  const lane = async (): Promise<void> => {
    for (const [place, path] of rest) {
      const input: DigestOrder = { path, isRisky: risky.has(place) };
      const { result } = await board.create<FileDigest>({ type: "digest", id: `file ${place + 1}`, input });
      digests.set(path, await result);
    }
  };
  await Promise.all(Array.from({ length: OPEN_TASKS }, lane));
  return digestOfAll(digests);
}

async function byHand(board: Tasks, paths: readonly string[], { folder, signal }: TasksPlay): Promise<string> {
  await using worker = await board.work({}, { types: ["compare"] });
  const { id, result } = await board.create<string>({ type: "compare" });
  await using task = await worker.claim(id);
  if (task === null) throw new Error("another worker has claimed the comparison");
  const digests = await new FileDigester(folder).digestEach(paths, signal);
  await task.complete(digestOfAll(digests));
  return await result;
}
