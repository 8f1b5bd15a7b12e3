/** The healthy replicas serve during each fault of a run with `--cloud`, or soon after their logins work again. */
import { broken, type Finding, held } from "../finding.js";
import type { History } from "../history.js";
import { SERVICES } from "../records.js";
import { type ServiceFigures, serviceFiguresOf } from "../service-figures.js";
import { RECOVERY_FAILOVERS } from "./majority-serves.js";

const SLOWDOWN_MAX = 3;
/** A task this fast cannot have waited for even one iteration of a lagging event loop. */
const FAST_TASK_MS = 300;
/** Less than a suspect's turn. */
const INVOCATION_MAX_MS = 3_000;
/** The goal of two seconds, and the longest pause between two calls. */
const BEHIND_STORE_MAX_MS = 5_750;
/** The faults in which the database answers all the time, and the root lives. */
const WITHOUT_OUTAGE = new Set(["laggingRoot", "busyReplicas", "slowCommits", "crashLoop"]);

export function* healthyReplicasServe(history: History): Iterable<Finding> {
  for (const figures of serviceFiguresOf(history)) {
    const situation = `the healthy replicas during ${figures.what}`;
    const problems = [...problemsOf(figures, history.plan.failoverMs)];
    yield problems.length === 0 ? held(situation) : broken(situation, problems.join("; "), [figures.start]);
  }
}

function* problemsOf(figures: ServiceFigures, failoverMs: number): Iterable<string> {
  const { what, waitsMs, taskMs, usualTaskMs } = figures;
  const late = SERVICES.filter((service) => waitsMs[service] > RECOVERY_FAILOVERS * failoverMs);
  if (late.length > 0) yield `no service in time: ${late.join(", ")}`;
  if (WITHOUT_OUTAGE.has(what) && figures.locksLost > 0) yield "a lock was lost";
  if (WITHOUT_OUTAGE.has(what) && figures.rootChanges > 1) yield "the root changed more than once";
  if (what === "slowCommits" && figures.singletonsLost > 0) yield "the singleton lost its lease";
  if (what === "laggingRoot" && (taskMs ?? Infinity) > Math.max(FAST_TASK_MS, SLOWDOWN_MAX * (usualTaskMs ?? 0)))
    yield "tasks stayed slow";
  if (what === "silentFailover" && figures.behindStoreMs > BEHIND_STORE_MAX_MS)
    yield "a service returned long after the store";
  if (what === "crashLoop" && (figures.isolations > 0 || figures.invocationMs > INVOCATION_MAX_MS))
    yield "invocations were held up";
}
