/**
 * Warns of a child's `shutdown` or `startTimeoutMs` that a shorter limit further up would cut, and names each option to
 * raise. Defaults cause no warning, because the user has not asked for them. It also warns of a `cooldownMs` that keeps
 * a critical child from failing its replica.
 *
 * A node checks a child at its first start, and hands it the limits for its own children. After a restart, and for a
 * template's later children, it hands over none, so that their subtrees do not warn again.
 */
import { isManual } from "../../../base/time/manual-clock.js";
import type { TimeLimit, TimeLimits } from "../../supervision/time-limits.js";
import type { NodeCore } from "../core/core.js";
import type { ResolvedOwnership } from "../options/child-options.js";

export class LimitCheck {
  readonly #core: NodeCore;
  readonly #above: TimeLimits | null;
  /** Many children may have the same option with the same value. */
  readonly #reported = new Set<string>();
  #hasCheckedTemplate = false;
  /** The shortest `startTimeoutMs` of the listed children. */
  #quickestStartMs: number | null = null;

  /** `inherited` is undefined without a supervisor, and null if the check was made before. */
  constructor(core: NodeCore, inherited: TimeLimits | null | undefined) {
    this.#core = core;
    this.#above = inherited === undefined ? limitsOfTop(core) : inherited;
  }

  /** Checks a child's first start, and returns its subtree's limits. `isAddedLater`: by `startChild`. */
  check(child: ResolvedOwnership, isAddedLater: boolean): TimeLimits | null {
    const { plan } = child;
    if (this.#above === null || (plan.isDynamic && this.#hasCheckedTemplate)) return null;
    this.#hasCheckedTemplate ||= plan.isDynamic;
    if (plan.isCritical === true) this.#warnIfCooling(plan.id);
    const { shutdown } = this.#above;
    const start = isAddedLater ? [] : this.#startLimitsOf(child, this.#above.startTimeoutMs);
    this.#warnIfCut(child, "shutdown", shutdown);
    this.#warnIfCut(child, "startTimeoutMs", start);
    const path = `${this.#core.path}.${plan.id}`;
    const ownShutdown = { name: `shutdown of ${path}`, ms: typeof plan.shutdown === "number" ? plan.shutdown : 0 };
    return {
      shutdown: plan.shutdown === "infinity" ? shutdown : [ownShutdown, ...shutdown],
      startTimeoutMs: [{ name: `startTimeoutMs of ${path}`, ms: plan.startTimeoutMs }, ...start],
    };
  }

  /** The limits of those who wait for the child's start. */
  #startLimitsOf(child: ResolvedOwnership, above: readonly TimeLimit[]): readonly TimeLimit[] {
    const { path, options } = this.#core;
    const { appStartTimeoutMs } = options.supervision;
    const ofApp = appStartTimeoutMs === null ? [] : [{ name: "startTimeoutMs of startApp", ms: appStartTimeoutMs }];
    if (!this.#isAwaited(child)) return ofApp;
    const own = options.isInitTimeoutSet ? [{ name: `initTimeoutMs of ${path}`, ms: options.initTimeoutMs }] : [];
    return [...own, ...above, ...ofApp];
  }

  /** A node gets ready without a child that is not critical, if it is a replica or has a quicker child. */
  #isAwaited({ plan }: ResolvedOwnership): boolean {
    const { children, supervision } = this.#core.options;
    if (plan.isCritical === true) return true;
    if (supervision.isOfReplica) return false;
    this.#quickestStartMs ??= children.reduce(
      (ms, { owned }) => Math.min(ms, owned?.plan.startTimeoutMs ?? 0),
      Infinity,
    );
    return plan.startTimeoutMs <= this.#quickestStartMs;
  }

  #warnIfCooling(id: string): void {
    const { log, path, options } = this.#core;
    const { isOfReplica, cooldownMs } = options.supervision;
    if (!isOfReplica || cooldownMs === null || this.#reported.has("cooldownMs")) return;
    this.#reported.add("cooldownMs");
    log.warn(
      { event: "child.criticalCools", path, id },
      `the critical child ${id} will cool down after too many crashes, instead of failing its replica; leave out parts.node.supervision.cooldownMs, so that only the other children cool down`,
    );
  }

  #warnIfCut({ spec, plan }: ResolvedOwnership, option: keyof TimeLimits, limits: readonly TimeLimit[]): void {
    const givenMs = spec[option];
    if (typeof givenMs !== "number") return;
    const shorter = limits.filter(({ ms }) => ms < givenMs);
    const key = `${option} ${givenMs}`;
    if (shorter.length === 0 || this.#reported.has(key)) return;
    this.#reported.add(key);
    const { log, path } = this.#core;
    const limitMs = Math.min(...shorter.map(({ ms }) => ms));
    const toRaise = shorter.map(({ name, ms }) => `${name} (${ms} ms)`).join(" and ");
    log.warn(
      { event: "child.limitCut", path, id: plan.id, option, limitMs },
      `${option} of ${path}.${plan.id} is ${givenMs} ms, but the child gets at most ${limitMs} ms; raise ${toRaise}`,
    );
  }
}

/** `testApp` shortens the stop on purpose. */
function limitsOfTop({ path, options }: NodeCore): TimeLimits {
  const shutdown = { name: `shutdownTimeoutMs of ${path}`, ms: options.shutdownTimeoutMs };
  return { shutdown: isManual(options.clock) ? [] : [shutdown], startTimeoutMs: [] };
}
