/**
 * Lends each machine under test a copy with stand-ins. A copy takes as long to build as the machine is large, so the runs
 * of one test use the same ones in turn.
 */
import type { AnyStateMachine, AnyTransitionDefinition } from "xstate";
import { StandIns } from "../../actors/statechart/model/stand-ins.js";
import type { MachineTestSettings } from "./options.js";
import { transitionsOf } from "./transitions.js";

export interface MachineCopy {
  readonly machine: AnyStateMachine;
  readonly standIns: StandIns;
  /** The position of each of its transitions in the chart. */
  readonly positions: ReadonlyMap<AnyTransitionDefinition, number>;
}

const copiesOfTests = new WeakMap<MachineTestSettings, MachineCopies>();

export class MachineCopies {
  readonly #invocations: MachineTestSettings["invocations"];
  /** By the user's machine, which may be a new one in each run. */
  readonly #free = new WeakMap<AnyStateMachine, MachineCopy[]>();
  readonly #lent = new Map<MachineCopy, AnyStateMachine>();
  #runCount = 0;

  private constructor({ invocations }: MachineTestSettings) {
    this.#invocations = invocations;
  }

  static of(settings: MachineTestSettings): MachineCopies {
    const copies = copiesOfTests.get(settings) ?? new MachineCopies(settings);
    copiesOfTests.set(settings, copies);
    return copies;
  }

  /** No other running machine has this copy. */
  lend(original: AnyStateMachine): MachineCopy {
    const copy = this.#free.get(original)?.pop() ?? this.#build(original);
    copy.standIns.running.clear();
    this.#lent.set(copy, original);
    return copy;
  }

  /** Takes back all copies once the run, and any other beside it, has been closed. */
  async during<Result>(run: () => Promise<Result>): Promise<Result> {
    this.#runCount++;
    try {
      return await run();
    } finally {
      this.#runCount--;
      if (this.#runCount === 0) this.#takeBack();
    }
  }

  #takeBack(): void {
    for (const [copy, original] of this.#lent) this.#free.set(original, [...(this.#free.get(original) ?? []), copy]);
    this.#lent.clear();
  }

  #build(original: AnyStateMachine): MachineCopy {
    const standIns = new StandIns((name) => Object.hasOwn(this.#invocations, name));
    const machine = standIns.replaceIn(original);
    const positions = new Map(transitionsOf(machine).map((transition, position) => [transition, position]));
    return { machine, standIns, positions };
  }
}
