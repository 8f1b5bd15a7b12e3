/**
 * Starts, stops and kills the children of one supervisor, and keeps their time limits. `Supervisor` decides what is to
 * happen to a child; this class turns that into actions, in the order that the strategy requires.
 *
 * A caller changes a child with `send` or another method, and then returns `settle()`, which adds the starts and stops
 * that have become due and hands over all actions.
 *
 * S5. one_for_all and rest_for_one stop the affected siblings in reverse order, and start them in order, each when the
 *     one before it is ready. one_for_one starts at once every child that may run.
 * S7. One tick starts a limited number of children, and asks for the next tick at once. Thousands that start together
 *     would block the process, and each would repeat its announcement while it waits behind the others.
 */
import type { ChildLife, LifeEvent } from "./child-life.js";
import { RestartBudget } from "./restart-budget.js";
import { isActive, isFailure } from "./supervised-child.js";
import type { SupervisedExit, SupervisionDecision, SupervisorAction, SupervisorOptions } from "./supervision.js";
import { TurnOrder } from "./turn-order.js";

const NEVER_STARTED: SupervisedExit = { kind: "shutdown", reason: "the supervisor ended first" };

const TICK_STARTS_MAX = 100;

export class ChildControl {
  readonly options: SupervisorOptions;
  readonly order: TurnOrder;
  readonly budget: RestartBudget;
  #wakeAtMs = Infinity;
  #actions: SupervisorAction[] = [];

  constructor(options: SupervisorOptions) {
    this.options = options;
    this.order = new TurnOrder(options.strategy);
    this.budget = new RestartBudget(options, this.order);
  }

  get(id: string): ChildLife | undefined {
    return this.order.get(id);
  }

  /** Gives an event to the child's state machines, and emits an action if that changes whether the child is wanted. */
  send(child: ChildLife, event: LifeEvent, nowMs: number): void {
    const { wanted, isMissed } = child;
    this.order.apply(child, event, nowMs);
    if (child.wanted === wanted && child.isMissed === isMissed) return;
    this.emit({ type: "child.wanted", id: child.plan.id, wanted: child.wanted, isMissed: child.isMissed });
  }

  /** Stops and starts the children whose turn it is. Pass `changed` if only that child has changed. */
  settle(nowMs: number, changed?: ChildLife): readonly SupervisorAction[] {
    for (const child of this.order.turnsToStop(changed)) this.stop(child, nowMs);
    for (const child of this.order.turnsToStart(changed)) this.#startIfDue(child, nowMs); // S5
    return this.takeActions();
  }

  // Starting

  /** Lets a halted supervisor start its children, with all restarts forgotten. */
  resume(notBeforeMs: (id: string) => number): void {
    this.order.isHalted = false;
    this.budget.reset();
    for (const child of this.order.all()) {
      child.history = [];
      child.unhealthyRuns = 0;
      child.notBeforeMs = notBeforeMs(child.plan.id);
      this.order.sort(child);
      this.#wakeAt(child.notBeforeMs);
    }
  }

  /** Schedules the restart of a child that has exited. It waits in the given state. */
  startAfter(
    child: ChildLife,
    delayMs: number,
    state: "restarting" | "cooling",
    exit: SupervisedExit,
    nowMs: number,
  ): void {
    this.send(child, { type: state === "cooling" ? "restart.cooling" : "restart.scheduled" }, nowMs);
    if (state === "cooling") this.standBy(child, nowMs);
    this.report(child, { decision: state, reason: exit.reason, exit: exit.kind, delayMs }, nowMs);
    child.notBeforeMs = nowMs + delayMs;
    this.#wakeAt(child.notBeforeMs);
  }

  #startIfDue(child: ChildLife, nowMs: number): void {
    if (child.notBeforeMs > nowMs) return this.#wakeAt(child.notBeforeMs);
    this.send(child, { type: "child.start" }, nowMs);
    this.#wakeAt(child.deadlineAtMs);
    this.emit({ type: "child.start", id: child.plan.id, generation: child.generation });
    this.report(child, { decision: "started" }, nowMs);
  }

  markReady(child: ChildLife, nowMs: number): void {
    this.send(child, { type: "child.ready" }, nowMs);
    this.report(child, { decision: "ready" }, nowMs);
  }

  /** A singleton that is to run has to win its election first (`singletons.ts`). Other children are left as they are. */
  standBy(child: ChildLife, nowMs: number): void {
    if (child.plan.isSingleton === true && child.wanted) this.send(child, { type: "election.needed" }, nowMs);
  }

  /** Lets a singleton join its election again, once its cooldown is over. */
  endCooldownIfDue(child: ChildLife, nowMs: number): void {
    if (child.goal !== "standby") return;
    if (child.notBeforeMs > nowMs) this.#wakeAt(child.notBeforeMs);
    else this.send(child, { type: "restart.withdrawn" }, nowMs);
  }

  // Stopping

  /** Withdraws every scheduled start (S3). */
  halt(nowMs: number): void {
    this.order.isHalted = true;
    for (const child of this.order.all()) {
      this.send(child, { type: "restart.withdrawn" }, nowMs);
      if (isActive(child)) continue;
      if (child.trial !== null) this.retire(child, NEVER_STARTED, "terminated", nowMs);
      this.standBy(child, nowMs);
    }
  }

  /** Tells a child to stop, by its `shutdown` setting. */
  stop(child: ChildLife, nowMs: number): void {
    this.send(child, { type: "child.stop" }, nowMs);
    const { id, shutdown } = child.plan;
    if (shutdown === "brutal_kill" && child.ending === null) return this.kill(child, "brutal_kill", nowMs);
    const timeoutMs = typeof shutdown === "number" ? shutdown : null;
    this.#wakeAt(child.deadlineAtMs);
    this.emit({ type: "child.stop", id, generation: child.generation, timeoutMs });
  }

  /** As `stop`, for a child that may be stopping already. Then only `brutal_kill` is left to apply. */
  shutDown(child: ChildLife, nowMs: number): void {
    if (child.state !== "stopping") this.stop(child, nowMs);
    else if (child.plan.shutdown === "brutal_kill") this.kill(child, "brutal_kill", nowMs);
  }

  kill(child: ChildLife, reason: string, nowMs: number): void {
    if (child.killed) return;
    this.send(child, { type: "child.killed" }, nowMs);
    this.emit({ type: "child.kill", id: child.plan.id, generation: child.generation });
    this.report(child, { decision: "killed", reason }, nowMs);
  }

  /** Reports that a stopped child is not restarted. A dynamic or temporary child is also forgotten. */
  retire(child: ChildLife, exit: SupervisedExit, decision: "terminated" | "finished", nowMs: number): void {
    const mayRunLater = child.goal === "standby" || (child.goal === "wanted" && this.order.isHalted);
    const hasFailed = decision === "finished" && isFailure(exit);
    if (mayRunLater) this.standBy(child, nowMs);
    else this.send(child, { type: hasFailed ? "child.abandoned" : "child.terminated" }, nowMs);
    this.report(child, { decision, reason: exit.reason, exit: exit.kind }, nowMs);
    if (mayRunLater) return;
    if (child.plan.isDynamic || child.plan.restart === "temporary" || child.goal === "discarded") this.forget(child);
  }

  forget(child: ChildLife): void {
    this.order.forget(child);
    this.emit({ type: "child.forgotten", id: child.plan.id });
  }

  // Time

  get wakeAtMs(): number {
    return this.#wakeAtMs;
  }

  /** A start that is overdue is killed, unless `hasProcess` says that the child can be signalled first. */
  tick(nowMs: number, hasProcess: (id: string) => boolean): readonly SupervisorAction[] {
    const { order } = this;
    for (const child of order.timed())
      if (child.deadlineAtMs <= nowMs) this.#overdue(child, hasProcess(child.plan.id), nowMs);
    this.#wakeAtMs = Infinity;
    for (const child of order.timed()) this.#wakeAt(child.deadlineAtMs);
    for (const child of order.timed()) this.endCooldownIfDue(child, nowMs);
    for (const child of order.waiting()) if (child.notBeforeMs > nowMs) this.#wakeAt(child.notBeforeMs);
    for (const child of order.turnsToStop()) this.stop(child, nowMs);
    const due = order.turnsToStart().filter(({ notBeforeMs }) => notBeforeMs <= nowMs); // S5
    for (const child of due.slice(0, TICK_STARTS_MAX)) this.#startIfDue(child, nowMs);
    if (due.length > TICK_STARTS_MAX) this.#wakeAt(nowMs); // S7
    return this.takeActions();
  }

  #overdue(child: ChildLife, hasProcess: boolean, nowMs: number): void {
    if (child.state === "starting") {
      const reason = `not ready within ${child.plan.startTimeoutMs} ms`;
      this.send(child, { type: "child.ending", exit: { kind: "failed", reason } }, nowMs);
      if (hasProcess && child.plan.shutdown !== "brutal_kill") return this.stop(child, nowMs);
      this.send(child, { type: "child.stop" }, nowMs);
      this.kill(child, reason, nowMs);
    } else if (child.state === "stopping") {
      this.kill(child, "it did not end in time", nowMs);
    }
  }

  #wakeAt(atMs: number): void {
    this.#wakeAtMs = Math.min(this.#wakeAtMs, atMs);
  }

  // Actions

  emit(action: SupervisorAction): void {
    this.#actions.push(action);
  }

  /** Emits a decision, for logs and listeners. */
  report(
    child: ChildLife,
    part: Pick<SupervisionDecision, "decision"> & Partial<SupervisionDecision>,
    nowMs: number,
  ): void {
    const budgetLeft = this.budget.left(child, nowMs);
    const { generation, attempt, plan } = child;
    const decision = { id: plan.id, generation, reason: "", exit: null, attempt, delayMs: null, budgetLeft, ...part };
    this.emit({ type: "supervision.decided", decision });
  }

  /** Returns the actions that were emitted since the last call. */
  takeActions(): readonly SupervisorAction[] {
    const actions = this.#actions;
    this.#actions = [];
    return actions;
  }
}
