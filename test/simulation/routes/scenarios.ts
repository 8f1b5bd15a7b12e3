/** What happens in a run. The history checks the invariants that always hold; each scenario adds its own. */
import type { Deployment, DeploymentPort } from "./deployment.js";
import type { Faults } from "./faults.js";
import { describe } from "./history.js";
import { type CallerName, CALLERS, hasRule, lifetimeMsOf, mayGoDirect, type Scenario, wayOf } from "./setup.js";
import type { Workload } from "./workload.js";

export interface Stage extends DeploymentPort {
  readonly deployment: Deployment;
  readonly workload: Workload;
  readonly faults: Faults;
}

export const SCENARIOS: Readonly<Record<Scenario, (stage: Stage) => Promise<void>>> = {
  faults: injectFaults,
  deploys: deployUnderLoad,
  rootOutage: loseRoot,
  overload,
  steady: runSteadily,
  revocation: revoke,
  plain: callPlainPool,
};

/** A member forgets a session that has been idle for ten minutes. */
const SESSIONS_FORGOTTEN_MS = 11 * 60_000;

export async function untilAnswered({ world, history }: Stage): Promise<void> {
  for (let waitedMs = 0; history.open.length > 0 && waitedMs < 30_000; waitedMs += 100) await world.run(100);
}

/** Gives each caller its ticket and a session with each member. Returns the callers that may call directly. */
async function warmUp(stage: Stage): Promise<readonly CallerName[]> {
  for (const calls of [1, 4]) {
    for (const caller of CALLERS) for (let n = 0; n < calls; n++) stage.workload.call(caller);
    await untilAnswered(stage);
    await stage.world.run(100);
  }
  return CALLERS.filter((caller) => mayGoDirect(stage.setup, caller));
}

/** Anything can happen, so only safety and recovery are checked. */
async function injectFaults(stage: Stage): Promise<void> {
  const { world, dice, workload, faults, deployment } = stage;
  if (dice.chance(0.3)) deployment.denied.add(`${dice.pick(deployment.hops)} refund`);
  if (dice.chance(0.7)) await warmUp(stage);
  const network = { drop: dice.pick([0, 0.05, 0.15]), duplicate: 0.05, maxDelayMs: dice.pick([2, 30]) };
  const hints = { falseHint: dice.pick([0, 0.05]), missedHint: dice.pick([0, 0.5, 1]) };
  world.network.setFaults({ ...network, ...hints, reorder: dice.chance(0.4) });
  for (let round = 0; round < 5; round++) {
    workload.burst(6, { isCalm: false });
    await world.run(50 * dice.random());
    faults[dice.pick(["inject", "inject", "inject", "deploy", "hold"])]();
    await world.run(dice.pick([10, 100, 600]));
  }
  await world.run(Math.max(0, faults.quietAtMs - world.clock.now()));
  if (dice.chance(0.3)) faults.repeatFrames();
}

/** Every run plays this after its scenario. Most have a sound network, because lost messages excuse any stream's failure. */
export async function streamUnderFaults({ world, dice, workload, faults, deployment, streams }: Stage): Promise<void> {
  const isLossy = dice.chance(0.3);
  const network = { duplicate: dice.pick([0, 0.05]), maxDelayMs: dice.pick([2, 30]), reorder: dice.chance(0.3) };
  const losses = { drop: dice.pick([0.05, 0.15]), falseHint: dice.pick([0, 0.05]), missedHint: dice.pick([0, 0.5, 1]) };
  world.network.setFaults({ ...network, ...(isLossy && losses) });
  if (isLossy) faults.record("all", Infinity);
  for (let round = 0; round < 3; round++) {
    streams.burst(5, deployment);
    workload.burst(2, { isCalm: false });
    await world.run(dice.pick([50, 300]) * dice.random());
    faults[dice.pick(["inject", "inject", "inject", "inject", "killCaller", "deploy", "hold"])]();
    await world.run(dice.pick([10, 100, 600]));
  }
}

/** Members are deployed and held. Frames are duplicated, reordered and sporadically lost, but no call may fail. */
async function deployUnderLoad(stage: Stage): Promise<void> {
  const { world, dice, workload, faults, wire } = stage;
  if (dice.chance(0.7)) await warmUp(stage);
  world.network.setFaults({ duplicate: 0.03, maxDelayMs: dice.pick([2, 30]), reorder: dice.chance(0.3) });
  if (dice.chance(0.6)) wire.losesFrame = () => dice.chance(0.15);
  for (let round = 0; round < 4; round++) {
    workload.burst(7, { isCalm: true });
    await world.run(40 * dice.random());
    faults[dice.pick(["deploy", "deploy", "hold"])]();
    await world.run(dice.pick([10, 100, 600]));
  }
  await untilAnswered(stage);
}

/** The root freezes or restarts, and is away for nearly two thirds of a ticket's lifetime, at any point of the renewal cycle. */
async function loseRoot(stage: Stage): Promise<void> {
  const { world, dice, setup, history, workload, faults, deployment } = stage;
  const callers = await warmUp(stage);
  if (callers.length === 0) return;
  const lifetimeMs = Math.min(...callers.map((caller) => lifetimeMsOf(setup, caller)));
  const stallMs = lifetimeMs > 20_000 && dice.chance(0.5) ? 4_000 : 0;
  const callFor = async (forMs: number): Promise<void> => {
    for (let leftMs = forMs; leftMs > 0; leftMs -= lifetimeMs / 20) {
      for (const caller of callers) workload.call(caller, { timeoutMs: stallMs + 500, mustComplete: true });
      await world.run(Math.min(leftMs, lifetimeMs / 20));
    }
  };
  await callFor((lifetimeMs / 2) * dice.random());
  const root = deployment.process("shop");
  const isRestart = stallMs === 0 && dice.chance(0.5);
  // A renewal takes a few round trips. With a new root it also waits for the sessions of the tree.
  const awayMs = (2 / 3) * lifetimeMs - (isRestart ? 1_000 : 100);
  if (isRestart) {
    history.note(`kill ${root.name}`);
    root.host.kill();
    world.clock.setTimeout(() => deployment.start("shop"), awayMs * dice.pick([0.01, 0.5, 1]));
  } else faults.pause(root, awayMs);
  // This member then starts no handler until it has heard its parent.
  if (stallMs > 0) faults.pause(dice.pick(deployment.members), stallMs);
  await callFor(awayMs + lifetimeMs / 5);
}

/** Two callers compete for members with tiny queues. Afterwards the idle members serve both at once. */
async function overload(stage: Stage): Promise<void> {
  const { world, history, workload } = stage;
  await warmUp(stage);
  const first = history.calls.length;
  for (let round = 0; round < 2; round++) {
    workload.burst(12, { isCalm: false });
    await world.run(50);
  }
  await untilAnswered(stage);
  for (const call of history.calls.slice(first)) {
    if (call.end?.status === "unknown") history.breaks("loses-nothing", describe(call));
  }
  await world.run(200);
  for (const caller of [...CALLERS, ...CALLERS, ...CALLERS]) {
    workload.call(caller, { timeoutMs: 150, mustComplete: true });
    await untilAnswered(stage);
  }
}

/** Without faults, calls do not reach the root, and sessions without calls are silent. */
async function runSteadily(stage: Stage): Promise<void> {
  const { world, dice, wire, history, workload, deployment, faults } = stage;
  const callers = await warmUp(stage);
  const root = deployment.process("shop").name;
  const [framesBefore, startedAtMs, first] = [wire.receivedBy(root), world.clock.now(), history.calls.length];
  for (let round = 0; round < 25; round++) {
    for (const caller of callers) workload.call(caller, { mustComplete: true });
    await world.run(30);
  }
  await untilAnswered(stage);
  const frames = wire.receivedBy(root) - framesBefore;
  // Each of the five processes below the root sends at most two heartbeats a second, and each caller renews a ticket.
  const framesMax = 15 * Math.ceil((world.clock.now() - startedAtMs) / 1_000) + 5;
  if (frames > framesMax) history.breaks("root-is-idle", `the root received ${frames} frames`);
  const indirect = history.calls.slice(first).find(({ wentDirect }) => !wentDirect);
  if (indirect !== undefined) history.breaks("root-is-idle", describe(indirect));
  await world.run(1_000);
  const sessionFrames = wire.sessionFrames;
  await world.run(5_000);
  if (wire.sessionFrames > sessionFrames)
    history.breaks("idle-is-silent", `${wire.sessionFrames - sessionFrames} frames`);
  if (!dice.chance(0.03)) return;
  await world.run(SESSIONS_FORGOTTEN_MS);
  faults.repeatFrames();
}

/** A rule stops allowing an operation, maybe while the root is frozen. The callers keep trying for longer than it may be cached. */
async function revoke(stage: Stage): Promise<void> {
  const { world, dice, workload, faults, deployment, history } = stage;
  const callFor = async (rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      for (const caller of CALLERS) workload.call(caller, { operation: "refund", timeoutMs: 300 });
      await world.run(800);
    }
  };
  await warmUp(stage);
  await callFor(dice.pick([0, 2, 4]));
  const hop = dice.pick(deployment.hops);
  history.note(`${hop} denies refund`);
  deployment.denied.add(`${hop} refund`);
  if (dice.chance(0.4)) faults.pause(deployment.process("shop"), 11_000);
  await callFor(14);
}

/** A pool without `direct: true` behaves as if direct routes did not exist. */
async function callPlainPool(stage: Stage): Promise<void> {
  const { setup, history, wire } = stage;
  await warmUp(stage);
  const hops = history.calls.flatMap(({ caller }) => wayOf(setup, caller));
  const expected = hops.filter((hop) => hasRule(setup.hops[hop])).length;
  if (history.authorizeCalls !== expected)
    history.breaks("opt-in", `authorize was called ${history.authorizeCalls} times instead of ${expected}`);
  await deployUnderLoad(stage);
  if (wire.directUses > 0) history.breaks("opt-in", "a subject of direct routes was used");
}
