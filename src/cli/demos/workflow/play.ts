/** The demo itself: starts a run, kills its orchestrator, and looks at what has happened. */
import { setTimeout as sleep } from "node:timers/promises";
import { childProcess, createNode, memoryLog, memoryTransport, type Node } from "../../../index.js";
import { hosting } from "../../../services.js";
import { workflows, type Workflows } from "../../../workflows.js";
import type { Story } from "../agreement/story.js";
import { listFiles } from "../demo/files.js";
import { packagePath } from "../../package-path.js";
import { digestAll } from "./digest.js";
import { clearUp, countEffects, preparations, type Setting, stateOf, STEPS, type Told } from "./plan.js";

export interface Stage {
  readonly setting: Setting;
  readonly story: Story;
  readonly signal: AbortSignal;
}

export async function play(stage: Stage) {
  const { setting, signal } = stage;
  const files = await listFiles(setting.folder, signal);
  const root = createNode({ path: "demo", transport: memoryTransport(), logger: "silent", ...hosting(memoryLog()) });
  await root.start();
  try {
    const { state, resumedAfterMs } = await runAndKill(root, stage);
    const effects = await countEffects(root, setting);
    const steps = Object.values(state.steps).map(({ id, status, failures, interruptions }) => ({
      id,
      status,
      failures,
      interruptions,
    }));
    const report = state.output["report"] as { readonly sha256: string; readonly bytes: number };
    const isOnce = steps.every(({ id, status }) => (effects[id] ?? 0) === (status === "completed" ? 1 : 0));
    const ok = isOnce && report.sha256 === (await digestAll(setting.folder, files, signal));
    return {
      ok,
      steps,
      effects,
      resumedAfterMs,
      files: files.length,
      ...report,
      state: setting.connectionString === null ? "store" : "postgres",
    };
  } finally {
    await root.stop();
    await clearUp(setting).catch(() => {}); // a database that cannot be reached has been complained of
  }
}

async function runAndKill(root: Node, { setting, story, signal }: Stage) {
  const cues = new Map<Told["cue"], { readonly pid: number; readonly atMs: number }>();
  root.on("child.reported", ({ data }) => {
    const { text, cue, pid } = data as Told;
    story.say(text);
    if (!cues.has(cue)) cues.set(cue, { pid, atMs: story.elapsedMs });
  });
  const flows = workflows(root, { state: stateOf(root, setting), runsMax: 0, pollMs: 50 });
  const id = await flows.start(STEPS, { writes: preparations(setting) });
  story.say(`list → digest, measure, notes → report, over ${setting.folder}`);
  const start = childProcess(packagePath("dist/src/cli/demos/workflow/orchestrator-process.js"), { data: setting });
  await root.startChild({ id: "orchestrator", start, startTimeoutMs: 60_000 });
  while (!(await isDigestAlone(flows, id)) || !cues.has("halfway")) await sleep(20, null, { signal });
  const [pid, killedMs] = [Number(cues.get("halfway")?.pid), story.elapsedMs];
  story.say(`kill -9 ${pid}`);
  process.kill(pid, "SIGKILL");
  const state = await flows.result(id, { signal });
  return { state, resumedAfterMs: Number(cues.get("resumed")?.atMs) - killedMs };
}

/** @throws ExecutionError if the run has failed before */
async function isDigestAlone(flows: Workflows, id: string): Promise<boolean> {
  const [run] = await flows.list({ ids: [id] });
  if (run?.status === "failed") await flows.result(id);
  return run?.progress.ended === STEPS.length - 2;
}
