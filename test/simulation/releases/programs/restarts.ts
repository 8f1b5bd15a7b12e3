/**
 * A supervisor's children end and are restarted. In a _streak_, one child ends several times, each time soon after the
 * children are back. Between two streaks, all run for long enough that their backoff is reset.
 */
import type { Here } from "fractal-tree/testing";
import type { ChildSpec, Node, SupervisionOptions } from "../../../../src/index.js";
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawCalmConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import { sleep } from "../load.js";
import { meanTime, type Measure, type Measures, wrongResults } from "../measures.js";
import { wholeBetween } from "../ranges.js";

interface Child {
  readonly id: string;
  readonly hasProcess: boolean;
  readonly restart: "permanent" | "transient" | "temporary";
  /** How long its start hook and its stop hook take. */
  readonly hookMs: number;
}

interface Streak {
  readonly child: string;
  /** A child without a process of its own fails in place of being killed. */
  readonly end: "fail" | "kill" | "stop";
  /** One for each end: about what the supervisor's `random` returns until the child is back. */
  readonly jitters: readonly number[];
}

export interface RestartsProgram {
  readonly kind: "restarts";
  readonly supervision: SupervisionOptions;
  readonly children: readonly Child[];
  readonly streaks: readonly Streak[];
  readonly conditions: Conditions;
}

/** Longer than any program, so the number of restarts alone decides whether a limit is exceeded. */
const PERIOD_MS = 3_600_000;
const UNLIMITED = 1_000;
const DEFAULTS = { stableMs: 10_000, backoffMaxMs: 30_000 };
/** Beyond the backoff and the cooldown: the time that all children may take to stop and to start. */
const BACK_WITHIN_MS = 8_000;
/** The time between two ends of a streak. It is below every `stableMs`. */
const BETWEEN_ENDS_MS = 500;
/**
 * A backoff's jitter would drown a change of its length, so the program draws it, and both builds get the same. This
 * part of each random number is still left to chance, because ids are made from the same numbers.
 */
const CHANCE_SHARE = 0.1;

export function drawRestarts(dice: Dice): RestartsProgram {
  const children = ["a", "b", "c", "d"].slice(0, dice.pick([2, 3, 4])).map((id, index) => drawChild(dice, id, index));
  const supervision = drawSupervision(dice);
  const permanent = children.filter(({ restart }) => restart === "permanent");
  const streaks = Array.from({ length: wholeBetween(dice, 5, 8) }, () => ({
    child: dice.pick(dice.chance(0.6) ? permanent : children).id,
    end: dice.pick(["fail", "fail", "kill", "kill", "stop"]),
    jitters: Array.from({ length: wholeBetween(dice, 1, 5) }, () => (1 - CHANCE_SHARE) * dice.random()),
  }));
  return { kind: "restarts", supervision, children, streaks, conditions: drawCalmConditions(dice, false) };
}

/** Some programs leave options out, so that the defaults are compared too. */
function drawSupervision(dice: Dice): SupervisionOptions {
  const baseMs = wholeBetween(dice, 50, 500);
  const unlimited = { periodMs: PERIOD_MS, childIntensity: UNLIMITED, intensity: UNLIMITED };
  const ofOneChild = { ...unlimited, childIntensity: wholeBetween(dice, 2, 6) };
  const ofAllChildren = { ...unlimited, intensity: wholeBetween(dice, 3, 10) };
  return {
    strategy: dice.pick(["one_for_one", "rest_for_one", "one_for_all"]),
    ...dice.pick([unlimited, unlimited, unlimited, ofOneChild, ofAllChildren, {}]),
    ...(dice.chance(0.7) && { backoff: { baseMs, maxMs: baseMs * wholeBetween(dice, 2, 20) } }),
    ...(dice.chance(0.7) && { stableMs: wholeBetween(dice, 2_000, 10_000) }),
    ...(dice.chance(0.5) && { cooldownMs: wholeBetween(dice, 2_000, 10_000) }),
  };
}

/** The first child is permanent, so that every program has restarts. */
function drawChild(dice: Dice, id: string, index: number): Child {
  const restart = index === 0 ? "permanent" : dice.pick(["permanent", "permanent", "transient", "temporary"]);
  return { id, hasProcess: dice.chance(0.4), restart, hookMs: wholeBetween(dice, 1, 100) };
}

/** What the children's hooks have seen. */
class ChildRuns {
  /** The ids of the children, in the order of their starts. */
  readonly starts: string[] = [];
  /** Starts before the same child's former node had ended. */
  overlaps = 0;
  /** Starts while a child that is declared later was running. */
  startsOutOfOrder = 0;
  /** Stops by the supervisor while a child that is declared later was running. */
  stopsOutOfOrder = 0;
  readonly running = new Map<string, Node>();
  /** The node that the program has ended last. */
  victim: Node | null = null;

  started(id: string, node: Node): void {
    if (this.running.has(id)) this.overlaps++;
    if (this.#hasLaterSibling(id)) this.startsOutOfOrder++;
    this.starts.push(id);
    this.running.set(id, node);
  }

  stopping(id: string): void {
    if (this.running.get(id) !== this.victim && this.#hasLaterSibling(id)) this.stopsOutOfOrder++;
  }

  ended(id: string, node: Node): void {
    if (this.running.get(id) === node) this.running.delete(id);
  }

  #hasLaterSibling(id: string): boolean {
    return [...this.running.keys()].some((sibling) => sibling > id);
  }
}

export async function runRestarts(deployment: Deployment, program: RestartsProgram): Promise<Measures> {
  const { supervision, streaks } = program;
  const runs = new ChildRuns();
  const children = program.children.map((child) => specOf(deployment, child, runs));
  let jitter: number | null = null;
  deployment.add("root", {
    node: (here) => {
      const random = (): number => (jitter === null ? here.random() : jitter + CHANCE_SHARE * here.random());
      return { path: "shop", children, supervision, random };
    },
  });
  await deployment.start();
  applyConditions(deployment, program.conditions);

  const firstMs: number[] = [];
  const laterMs: number[] = [];
  for (const streak of streaks) {
    for (const [index, drawn] of streak.jitters.entries()) {
      jitter = drawn;
      const recoveryMs = await endAndRecover(deployment, program, streak, runs);
      jitter = null;
      if (recoveryMs === null) break;
      (index === 0 ? firstMs : laterMs).push(recoveryMs);
      await deployment.world.run(BETWEEN_ENDS_MS);
    }
    // A child is stable once it has also run for as long as its last backoff.
    const stableMs = Math.max(supervision.stableMs ?? DEFAULTS.stableMs, ...firstMs, ...laterMs);
    await deployment.world.run(stableMs + BETWEEN_ENDS_MS);
  }

  const ends = streaks.reduce((sum, { jitters }) => sum + jitters.length, 0);
  const starts = runs.starts.length;
  const startsOf = (id: string): Measure => {
    return { kind: "exact count", count: runs.starts.filter((each) => each === id).length, of: starts };
  };
  const order = {
    "starts out of order": wrongResults(runs.startsOutOfOrder, starts),
    "stops out of order": wrongResults(runs.stopsOutOfOrder, starts),
  };
  return {
    recoveries: { kind: "completed work", count: firstMs.length + laterMs.length, of: ends },
    ...Object.fromEntries(program.children.map(({ id }) => [`starts of ${id}`, startsOf(id)])),
    "overlapping runs": wrongResults(runs.overlaps, starts),
    ...(supervision.strategy === "one_for_one" ? {} : order),
    "recovery after a stable run": meanTime("scheduled delay", firstMs),
    "recovery after a short run": meanTime("scheduled delay", laterMs),
  };
}

function specOf({ api, world }: Deployment, { id, hasProcess, restart, hookMs }: Child, runs: ChildRuns): ChildSpec {
  const build = ({ transport, clock }: Here): Node => {
    const node = api.createNode({ path: `shop.${id}`, transport, clock, random: Math.random, logger: "silent" });
    node.onStart("open", () => {
      runs.started(id, node);
      return sleep(clock, hookMs);
    });
    node.onStop("close", async () => {
      runs.stopping(id);
      await sleep(clock, hookMs);
      runs.ended(id, node);
    });
    return node;
  };
  return { id, restart, start: hasProcess ? world.starter(build) : build };
}

/** Returns the time until the child is ready again. Returns null if it was not running, or stays down. */
async function endAndRecover(
  { world }: Deployment,
  { supervision, children }: RestartsProgram,
  { child, end }: Streak,
  runs: ChildRuns,
): Promise<number | null> {
  const node = runs.running.get(child);
  if (node === undefined) return null;
  const endedAtMs = world.clock.now();
  runs.victim = node;
  if (end === "stop") {
    void node.stop();
  } else if (end === "kill" && children.some(({ id, hasProcess }) => id === child && hasProcess)) {
    world.kill(node.path);
    runs.ended(child, node);
  } else {
    node.fail("a planned failure");
  }
  const isBack = (): boolean => runs.running.get(child) !== node && runs.running.get(child)?.state === "SYNCHRONIZED";
  const withinMs =
    (supervision.backoff?.maxMs ?? DEFAULTS.backoffMaxMs) + (supervision.cooldownMs ?? 0) + BACK_WITHIN_MS;
  if (!(await world.until(isBack, { withinMs }))) return null;
  const recoveryMs = world.clock.now() - endedAtMs;
  await world.until(() => world.node("root").state === "SYNCHRONIZED", { withinMs: BACK_WITHIN_MS });
  return recoveryMs;
}
