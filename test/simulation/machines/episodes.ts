/** The episodes that a seed plays. Each begins and ends with a tree that has settled. */
import type { NetworkFaults } from "../../../src/testing/world/simulated-network.js";
import { lastToken, parentPath } from "../../../src/tree/protocol/path.js";
import { isWithin } from "../fleet/plan.js";
import { expectRunning, settle, viewFromRoot } from "./checks.js";
import { ROOT } from "./plan.js";
import type { Run } from "./runs.js";
import type { MachineTree } from "./tree.js";
import type { Workload } from "./workload.js";

export type Episode = (tree: MachineTree, workload: Workload) => Promise<void>;

const BAD_NETWORKS: readonly NetworkFaults[] = [
  { maxDelayMs: 80 },
  { maxDelayMs: 200, reorder: true, duplicate: 0.05 },
  { maxDelayMs: 50, reorder: true, duplicate: 0.05, drop: 0.1 },
];

/** A node notices a silent peer within this time. */
const DETECTION_MS = 12_000;
/** By default a child is restarted three times, and then rests for 30 s. */
const STARTS_BEFORE_REST = 4;
const BAD_FOR_MS = 25_000;

/** The lists change, without any fault. */
export async function churn(tree: MachineTree, workload: Workload): Promise<void> {
  const { dice, clock, notes } = tree;
  const sinceMs = clock.now();
  const checkRunning = expectRunning(tree, "changes-only", (run) => workload.hasTouched(run));
  const stopSending = workload.keepSending();
  for (let left = dice.pick([3, 6, 12]); left > 0; left--) {
    if (dice.chance(0.2)) workload.toggleTrouble();
    const finisher = dice.chance(0.15) ? workload.finishOne() : undefined;
    if (finisher === undefined) workload.changePlan();
    else finisher.isFinishKnown = true;
    await clock.advance(dice.durationMs(1_500));
  }
  stopSending();
  await settle(tree);
  checkRunning();
  notes.judgeCalmTime(sinceMs, tree.plan);
}

/** Some listed children keep crashing, until their cause is gone. */
export async function badChildren(tree: MachineTree, workload: Workload): Promise<void> {
  const { dice, clock, history, notes } = tree;
  const sinceMs = clock.now();
  const chosen = dice.shuffled(workload.listed).slice(0, dice.pick([1, 2, 4]));
  const bad = chosen.filter((run) => !chosen.some((other) => other !== run && isWithin(run.path, other.path)));
  const checkRunning = expectRunning(tree, "spares-siblings", (run) =>
    bad.some(({ path }) => isWithin(run.path, path)),
  );
  const stopSending = workload.keepSending();
  for (const run of bad) spoil(tree, run);
  await clock.advance(BAD_FOR_MS);
  stopSending();
  checkRunning();
  const rows = await viewFromRoot(tree);
  for (const { path } of bad) {
    const starts = tree.attempts.filter((attempt) => attempt.path === path && attempt.atMs >= sinceMs).length;
    const trouble = rows.find((row) => row.path === parentPath(path))?.trouble ?? "";
    const isOnly = bad.filter((run) => parentPath(run.path) === parentPath(path)).length === 1;
    const isShown = trouble.includes(isOnly ? `child ${lastToken(path)} keeps crashing` : "more keep crashing");
    if (starts > STARTS_BEFORE_REST) history.breaks("rests", `${path} was started ${starts} times`);
    if (!isShown) history.breaks("trouble-shows", `${path} rests, but its parent's trouble is "${trouble}"`);
  }
  history.note("the bad children are cured");
  tree.defects.clear();
  await settle(tree);
  checkRunning();
  notes.judgeCalmTime(sinceMs, tree.plan);
}

function spoil(tree: MachineTree, run: Run): void {
  const defect = tree.dice.pick(["firstStep", "soon"]);
  tree.history.note(`${run.path} turns bad: ${defect}`);
  tree.defects.set(run.path, defect);
  tree.tell(run, { type: "crash" });
}

/** A service with another one below it restarts, and takes seconds to load its plan. */
export async function slowParent(tree: MachineTree, workload: Workload): Promise<void> {
  const { dice, clock, history, services, runs } = tree;
  const service = dice.pick(services.filter(({ path }) => services.some((other) => parentPath(other.path) === path)));
  const run = runs.runningAt(service.path);
  if (run === undefined) return;
  const checkRunning = expectRunning(tree, "wipes-nothing", ({ host }) => host.name === service.path);
  const how = dice.pick(["is killed", "is stopped", "crashes"]);
  service.loadMs = 2_000 + dice.durationMs(15_000);
  service.downMs = dice.durationMs(15_000);
  history.note(`${run.name} ${how}`);
  const stopSending = workload.keepSending();
  if (how === "is killed") run.host.kill();
  else if (how === "is stopped") void run.node.stop();
  else tree.tell(run, { type: "crash" });
  await clock.advance(3_000);
  stopSending();
  await settle(tree, DETECTION_MS);
  checkRunning();
  service.loadMs = dice.durationMs(2_000);
}

/** Everything at once, on a bad network. */
export async function storm(tree: MachineTree, workload: Workload): Promise<void> {
  const { dice, clock, history, network } = tree;
  const faults = dice.pick(BAD_NETWORKS);
  history.note(`the network has ${JSON.stringify(faults)}`);
  network.setFaults(faults);
  const stopSending = workload.keepSending();
  for (let left = dice.pick([6, 12, 18]); left > 0; left--) {
    if (dice.chance(0.5)) workload.changePlan();
    if (dice.chance(0.3)) workload.toggleTrouble();
    if (dice.chance(0.1)) workload.finishOne();
    if (dice.chance(0.5)) injectFault(tree);
    await clock.advance(dice.durationMs(6_000));
  }
  stopSending();
  history.note("the faults end");
  network.setFaults({});
  network.heal();
  tree.defects.clear();
  for (const host of tree.hosts) host.resume();
  await settle(tree, Math.max(DETECTION_MS, tree.commandTimeoutMs));
}

function injectFault(tree: MachineTree): void {
  const { dice, history, network, services } = tree;
  const [run] = dice.shuffled(tree.runs.running);
  if (run === undefined) return;
  const { host } = run;
  const others = services.map(({ path }) => path).filter((path) => path !== host.name);
  const fault = dice.pick(["cut", "cut", "oneWayCut", "heal", "kill", "killAtMessage", "pause", "crash", "spoil"]);
  history.note(`FAULT ${fault} at ${run.name}`);
  switch (fault) {
    case "cut":
      return network.partition([host.name], others);
    case "oneWayCut":
      return network.cut([host.name], others);
    case "heal":
      return network.heal();
    case "kill":
      return host.kill();
    case "killAtMessage":
      return host.atMessage(dice.pick([1, 2, 5]), "received", () => host.kill());
    case "pause":
      return tree.pause(host, dice.durationMs(15_000));
    case "crash":
      return tree.tell(run, { type: "crash" });
    case "spoil":
      if (run.version > 0) spoil(tree, run);
  }
}

/** A machine sends a note to a path that is listed only a second later. */
export async function unknownTarget(tree: MachineTree, workload: Workload): Promise<void> {
  const { dice, clock, history, notes, runs } = tree;
  const target = dice.pick(workload.vacancies());
  const before = notes.all.length;
  workload.send(dice.chance(0.5) ? (parentPath(target) ?? ROOT) : dice.pick(runs.running).path, target);
  await clock.advance(1_000);
  const early = notes.all.slice(before);
  workload.list(target);
  await settle(tree);
  for (const { name, receiver } of early)
    if (receiver !== null) history.breaks("bounded-wait", `${name} has waited for an unknown target`);
}

/** A machine has a trouble for less than three seconds. */
export async function shortTrouble(tree: MachineTree): Promise<void> {
  const { dice, clock, history, runs } = tree;
  const [run] = dice.shuffled(runs.running.filter(({ trouble }) => trouble === null));
  if (run === undefined) return;
  const shown = run.node.health.trouble;
  tree.tell(run, { type: "trouble", reason: "a short reconnect" });
  clock.setTimeout(() => tree.tell(run, { type: "trouble", reason: null }), dice.durationMs(2_900));
  const hasShown = await clock.runUntil(() => run.node.health.trouble !== shown, { withinMs: 5_000 });
  if (hasShown) history.breaks("trouble-shows", `${run.name} shows ${run.node.health.trouble}`);
  await settle(tree);
}
