/**
 * Ties a user's machine to the life of its node.
 *
 * MHO1. The machine starts when the node is ready, so a process that the tree has not admitted runs nothing.
 * MHO2. An unhandled error fails the node. A node that recovers by itself starts the machine again from its input.
 * MHO3. A final state stops the node, which its supervisor sees as a normal exit.
 * MHO4. In an orderly stop the machine first gets the events that the node has accepted.
 * MHO5. The node waits up to a second for a watcher that is between two requests, so that it gets the last view.
 */
import type { AnyEventObject } from "xstate";
import { inspectMachine } from "../view/inspected-tree.js";
import { codeOf, textOf, toError } from "../../../base/mishaps.js";
import { userCodeObserver } from "../../../base/user-code-observer.js";
import { sendableText } from "../../protocol/fields.js";
import type { Meta } from "../../protocol/messages.js";
import { EndlessLoopError } from "../../statechart/loop-bounds.js";
import { PlainActor, type PlainStep } from "../../statechart/plain-actor.js";
import { activeStates, eventProblem, innermostStates, type MachineView } from "../../statechart/view.js";
import { isDependencyDown } from "../../supervision/exit.js";
import { addService } from "../core/services.js";
import { untilTrue } from "../ending/shutdown.js";
import type { Node } from "../node.js";
import { describeIssues } from "../options/schema-issues.js";
import type { NodeRuntime } from "../runtime.js";
import { machineFailure, MachineHistory } from "./history.js";
import { machineContract } from "./operations.js";
import type { ResolvedMachine } from "./options.js";

/** The longest code that `fail` takes. */
const CODE_LENGTH_MAX = 64;

export class MachineHost {
  readonly #node: Node;
  readonly #runtime: NodeRuntime;
  readonly #spec: ResolvedMachine;
  readonly #history: MachineHistory;
  /** Null before the start, and after a crash once the node has failed. */
  #actor: PlainActor | null = null;

  constructor(node: Node, runtime: NodeRuntime, spec: ResolvedMachine) {
    this.#node = node;
    this.#runtime = runtime;
    this.#spec = spec;
    this.#history = new MachineHistory(runtime.core, spec, () => this.#actor?.timers ?? []);
  }

  /** Call this before the node starts. */
  attach(): void {
    const node = this.#node;
    node.serve(machineContract, { send: (event, { meta }) => this.#receive(event, meta) });
    node.on("state.changed", () => this.#followNode());
    node.on("node.ended", () => this.#actor?.stop());
    addService(node, {
      endingCalls: () => this.#actor?.stop(),
      callFailed: () => this.#runtime.core.isLeaving && this.#actor?.ignoreResults(),
      drain: async () => {
        await this.#until(() => this.#runtime.work.executor.size === 0); // MHO4
        this.#actor?.stop();
        await this.#until(() => this.#history.isDelivered); // MHO5
      },
    });
  }

  #followNode(): void {
    const { core, phase, coordinator } = this.#runtime;
    // A node that was fenced must not act while its children end. A node that recovers passes through this state too.
    if (coordinator.state === "DISCONNECTED") core.options.clock.defer(() => core.isOver && this.#actor?.stop());
    if (phase === "running" && coordinator.isAvailable && this.#actor === null) this.#start(); // MHO1
  }

  #start(): void {
    const { core } = this.#runtime;
    const { machine, input, maxIterations, maxChainedEvents, deferActions, systemId } = this.#spec;
    this.#actor = new PlainActor({
      machine,
      input,
      maxIterations,
      maxChainedEvents,
      deferActions,
      systemId,
      clock: core.options.clock,
      host: this.#node,
      isHostEnding: () => core.isLeaving || core.isOver,
      inspect: core.options.inspect && inspectMachine(core.path, core.options.inspect),
      onStep: (step) => this.#stepped(step),
      onLateError: (error) => core.complain("an action of the machine", error),
    });
    this.#actor.start();
  }

  #stepped(step: PlainStep): void {
    const { status } = step.view;
    const { options, path } = this.#runtime.core;
    this.#history.add(step);
    options.telemetry?.sample({ kind: "machineStep", name: this.#spec.machine.id, path, detail: status, value: 1 });
    if (status === "active") return this.#runtime.progressed();
    if (status === "error") this.#logCrash(step);
    // The node's own machine may be in the middle of a transition.
    if (status !== "stopped") this.#runtime.core.options.clock.defer(() => void this.#exit(step));
  }

  #logCrash({ event, thrown }: PlainStep): void {
    const { log, path } = this.#runtime.core;
    const fields = { event: "machine.crashed", path, type: event.type, err: toError(thrown) };
    userCodeObserver.getStore()?.failed(`the machine at ${path} crashed`, thrown);
    log.error(fields, `the machine crashed: ${textOf(thrown)}`);
  }

  async #exit({ view, thrown }: PlainStep): Promise<void> {
    await this.#until(() => this.#history.isDelivered); // MHO5
    if (this.#runtime.phase !== "running") return;
    if (view.status === "done") return this.#node.stop({ reason: "the machine reached a final state" }); // MHO3
    const code = codeOf(thrown).slice(0, CODE_LENGTH_MAX).toWellFormed() || "MACHINE_CRASHED";
    this.#actor = null;
    this.#runtime.fail(sendableText(`the machine crashed: ${textOf(thrown)}`), {
      dependencyDown: isDependencyDown(thrown),
      code,
    }); // MHO2
  }

  #until(condition: () => boolean): Promise<void> {
    const { core } = this.#runtime;
    return untilTrue(core, condition, { deadlineAtMs: () => Infinity, wait: core.wait.bind(core) });
  }

  #receive(event: unknown, meta: Meta | null): MachineView | Promise<MachineView> {
    assertEvent(event);
    const { events } = this.#spec;
    if (events === null) return this.#measure(event, meta);
    return Promise.resolve(events["~standard"].validate(event)).then((result) => {
      if (result.issues !== undefined) throw machineFailure("MACHINE_EVENT_INVALID", describeIssues(result.issues));
      assertEvent(result.value);
      return this.#measure(result.value, meta);
    });
  }

  #measure(event: AnyEventObject, meta: Meta | null): MachineView {
    const { options, path } = this.#runtime.core;
    const name = this.#spec.machine.id;
    const measured = options.telemetry?.begin({ kind: "machineEvent", name, path, about: event.type, meta });
    if (measured === undefined) return this.#apply(event);
    try {
      const view = measured.run(() => this.#apply(event));
      measured.end({ status: "completed", states: this.#innermostStates() });
      return view;
    } catch (thrown) {
      measured.recordError(codeOf(thrown) === "MACHINE_CRASHED" ? this.#history.latest?.thrown : thrown);
      measured.end({
        status: "failed",
        code: codeOf(thrown),
        message: textOf(thrown),
        states: this.#innermostStates(),
      });
      throw thrown;
    }
  }

  #innermostStates(): string[] {
    return innermostStates(activeStates(this.#history.latest?.view.value ?? {}));
  }

  #apply(event: AnyEventObject): MachineView {
    const before = this.#history.latest?.view.status ?? "not started";
    if (before !== "active") throw machineFailure("MACHINE_NOT_RUNNING", `its status is "${before}"`);
    const rejection = this.#actor?.send(event, (...views) => this.#history.rejectionOf(event.type, ...views));
    if (rejection instanceof EndlessLoopError) {
      throw machineFailure(rejection.code, `the event ${event.type} was rejected, because ${rejection.message}`);
    }
    if (rejection) throw rejection;
    const step = this.#history.latest as PlainStep;
    if (step.view.status !== "error") return this.#history.sendable(step, "the event was processed, but ");
    throw machineFailure("MACHINE_CRASHED", `it crashed on the event ${event.type}: ${textOf(step.thrown)}`);
  }
}

function assertEvent(event: unknown): asserts event is AnyEventObject {
  const problem = eventProblem(event);
  if (problem !== null) throw machineFailure("MACHINE_EVENT_INVALID", problem);
}
