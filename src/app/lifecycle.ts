/**
 * The life of a replica: its phases, and what begins and ends in each. `Replica` supplies the steps.
 *
 * | Phase      | What happens                                                                                      |
 * | ---------- | ------------------------------------------------------------------------------------------------- |
 * | `joining`  | It becomes a candidate for the root, reaches a root, and stores its settings, workflows and       |
 * |            | schedules. Its children start meanwhile, and its singletons enter their elections.                |
 * | `starting` | It hosts actors, and waits for the first start of each child. Then it asks for tasks.             |
 * | `serving`  | `startApp` has returned. Task handlers and step executors run.                                    |
 * | `stopping` | Its member finishes or hands over its work, and stops its children. `NodeService` has that order. |
 * | `ended`    | Its member has ended. Its root resigns to a successor, and its connections close.                 |
 *
 * AZ1. A replica stops its member first, which needs a root to hand its work over, then its root, then its storage.
 */
import { addService } from "../tree/node/core/services.js";
import type { Node } from "../tree/node/node.js";
import { untilChildrenStarted } from "./children.js";
import { StartGate } from "./start-gate.js";

const PHASES = ["joining", "starting", "serving", "stopping", "ended"] as const;

type Phase = (typeof PHASES)[number];

/** What a replica does in its life, in this order. */
export interface LifecycleSteps {
  /** Is a candidate for the root, or the root, until the signal aborts. Never rejects. */
  standForRoot(signal: AbortSignal): Promise<void>;
  join(signal: AbortSignal): Promise<void>;
  hostActors(signal: AbortSignal): Promise<unknown>;
  takeTasks(signal: AbortSignal): Promise<unknown>;
  /** Chooses the next root, if this replica is the root. Never rejects. */
  chooseSuccessor(): Promise<void>;
  /** Never rejects. */
  closeStorage(): Promise<void>;
}

export class Lifecycle {
  /** Holds back task handlers and step executors. */
  readonly handlers = new StartGate();
  /** Resolves with the reason of the member's end, when all that the replica has opened is closed. */
  readonly ended: Promise<string>;
  readonly #member: Node;
  readonly #steps: LifecycleSteps;
  readonly #resigned = new AbortController();
  #phase: Phase = "joining";
  #hasStarted = false;
  #standing: Promise<void> = Promise.resolve();

  constructor(member: Node, steps: LifecycleSteps) {
    this.#member = member;
    this.#steps = steps;
    addService(member, { drain: async () => this.#enter("stopping") });
    this.ended = member.ended.then((reason) => this.#end(reason));
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Whether the start has succeeded. It stays true in the later phases. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** Aborts when the replica gives up the root, and its candidacy for it. */
  get resigned(): AbortSignal {
    return this.#resigned.signal;
  }

  async start(signal: AbortSignal): Promise<void> {
    this.#standing = this.#steps.standForRoot(this.resigned);
    await this.#steps.join(signal);
    this.#enter("starting");
    await Promise.all([this.#takeTasksAfterChildren(signal), this.#steps.hostActors(signal)]);
    this.#hasStarted = true;
    // Users' code usually refers to the variable `app`, which is assigned only after `startApp` has returned.
    this.#member.clock.defer(() => this.#serve());
  }

  /** Tasks that were claimed earlier would wait at the gate, while their time limits run. */
  async #takeTasksAfterChildren(signal: AbortSignal): Promise<void> {
    await untilChildrenStarted(this.#member, signal);
    await this.#steps.takeTasks(signal);
  }

  #serve(): void {
    this.#enter("serving");
    this.handlers.open();
  }

  async #end(reason: string): Promise<string> {
    this.#enter("ended");
    await this.#steps.chooseSuccessor();
    this.#resigned.abort(); // AZ1
    await this.#standing;
    await this.#steps.closeStorage();
    return reason;
  }

  /** A replica may skip phases, and never returns to an earlier one. */
  #enter(phase: Phase): void {
    if (PHASES.indexOf(phase) > PHASES.indexOf(this.#phase)) this.#phase = phase;
  }
}
