/** The demo from start to end: the tree digests a folder and loses a node on the way; then a plain digest checks it. */
import { once, setMaxListeners } from "node:events";
import { dashboard } from "../../../dashboard.js";
import { splitIntoBatches } from "./batches.js";
import { type Comparison, compareDigests } from "./comparison.js";
import { type DemoTree, LEAF_IDS, MIDDLE_IDS, started } from "./demo-tree.js";
import { changedSince, FileDigester, type FileDigests, type ListedFile, listFiles } from "./files.js";
import { type Incident, identify, stageIncident } from "./incident.js";
import { MemoryTree } from "./memory-tree.js";
import { startProcessTree } from "./process-tree.js";
import type { Progress } from "./progress.js";
import { Timeline } from "./timeline.js";
import { Work } from "./work.js";

export interface PlayOptions {
  readonly folder: string;
  readonly processes: boolean;
  /** The tree and its dashboard, which then allows actions, go on after the result until the signal aborts. */
  readonly stay: boolean;
  readonly onResult: (result: PlayResult) => void;
  readonly progress: Progress;
  /** Ends the demo early; everything that it started is ended too. */
  readonly signal: AbortSignal;
}

export interface PlayResult {
  readonly description: string;
  readonly folder: string;
  readonly comparison: Comparison;
  /** Of the files that are not the same, those that somebody wrote to or removed while the demo ran. */
  readonly changedMeanwhile: readonly string[];
  readonly incident: Incident;
  readonly timeline: Timeline;
  readonly work: Work;
  /** From the start of the tree until its work was done and it had recovered, milliseconds. */
  readonly treeMs: number;
  readonly plainMs: number;
  readonly totalMs: number;
}

/** Part of the files after which the node is killed. */
const KILL_AFTER = 1 / 3;
/** Far above what thirteen processes take to start on a busy machine. */
const START_LIMIT_MS = 120_000;

const LEAVES = MIDDLE_IDS.flatMap((middle) => LEAF_IDS.map((leaf) => `${middle}.${leaf}`));

export async function play(options: PlayOptions): Promise<PlayResult> {
  const { folder, signal, progress, stay } = options;
  const timeline = new Timeline();
  const files = await listFiles(folder, signal);
  const startMs = timeline.elapsedMs();
  await using tree = await (options.processes ? startProcessTree(timeline) : started(new MemoryTree(timeline)));
  await using server = await dashboard(tree.root, { allowActions: stay, payloads: stay }).listen();
  progress.say(`dashboard: ${server.url}${stay ? "" : " (ends with the demo; --stay keeps it)"}`);
  const { work, incident } = await playTree(options, tree, files, timeline);
  const treeEndMs = timeline.elapsedMs();
  const plain = await plainDigest(options, files.length);
  const totalMs = timeline.elapsedMs();
  const comparison = compareDigests(work.digests, work.doubled, plain);
  const changedMeanwhile = await changedSince(
    folder,
    [...comparison.lost, ...comparison.differing],
    timeline.startedAtMs,
  );
  const times = { treeMs: treeEndMs - startMs, plainMs: totalMs - treeEndMs, totalMs };
  const result = {
    description: tree.description,
    folder,
    comparison,
    changedMeanwhile,
    incident,
    timeline,
    work,
    ...times,
  };
  options.onResult(result);
  if (!stay || signal.aborted) return result;
  progress.say(`\nThe tree stays until Ctrl-C: ${server.url}`);
  await once(signal, "abort");
  return result;
}

async function playTree(options: PlayOptions, tree: DemoTree, files: readonly ListedFile[], timeline: Timeline) {
  const { folder, progress } = options;
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, tree.broken, failure.signal]);
  // For any number of waits at once: Node takes more than ten for a leak.
  setMaxListeners(0, signal);
  const { root } = tree;
  await root.until("SYNCHRONIZED", { signal, timeoutMs: START_LIMIT_MS });
  const identities = await identify(root, LEAVES, signal);
  progress.begin({ label: "tree", files: files.length });
  const onResults = ({ digests, bytes }: Work): void => progress.update(digests.size, bytes);
  const work = new Work({ root, folder, batches: splitIntoBatches(files), leaves: LEAVES, onResults });
  const incident = work.reached(Math.floor(files.length * KILL_AFTER)).then(() => {
    return stageIncident({ tree, timeline, progress, victim: busiest(work), identities, signal });
  });
  const [outcome] = await Promise.all([incident, work.run(signal)]).catch((error: unknown) => {
    // The first failure ends the other side too: it would wait for a tree that does not do its part any more.
    failure.abort(error);
    throw error;
  });
  timeline.close();
  progress.clear();
  return { work, incident: outcome };
}

/** The node whose death interrupts most. */
function busiest(work: Work): string {
  const [id = ""] = MIDDLE_IDS.toSorted((left, right) => work.pendingBelow(right) - work.pendingBelow(left));
  return id;
}

/** What the tree's result is held against: one file after the other, in this process. */
async function plainDigest({ folder, progress, signal }: PlayOptions, expected: number): Promise<FileDigests> {
  let [files, bytes] = [0, 0];
  progress.begin({ label: "plain digest", files: expected });
  const paths = (await listFiles(folder, signal)).map(({ path }) => path);
  const digests = await new FileDigester(folder).digestEach(paths, signal, (digest) => {
    files += 1;
    bytes += digest.bytes;
    progress.update(files, bytes);
  });
  progress.clear();
  return digests;
}
