/**
 * The steps in which children cannot start, so that a machine gets `node.childFailed`. Only a machine that handles that
 * event gets them. The starts fail as if a dependency were down, which reaches no restart limit, and so fails no parent.
 *
 * A _blocked_ child is one whose starts fail. After the step that blocks it, the only step lets it start again.
 */
import { DependencyDownError } from "../../base/errors.js";
import { wrappedStarters } from "../../tree/node/owned-children/replaced-starters.js";
import { lastToken, parentPath } from "../../tree/protocol/path.js";
import { describeMachine } from "../../statechart/describe.js";
import type { Starter } from "../../tree/supervision/starter.js";
import type { Transport } from "../../tree/transport/transport.js";
import { isDeclared } from "../nodes/added-children.js";
import type { TestTree } from "../nodes/test-tree.js";
import type { Member, RunMachines } from "./runs/run-machines.js";
import type { RunStep } from "./runs/run-step.js";

const CHILD_FAILED = "node.childFailed";
/** Long enough for the children that a step has listed to begin their starts. */
const START_MS = 100;

export class FailingStarts {
  /** The paths of the children whose start has failed in this setback. */
  readonly blocked = new Set<string>();
  /** A run has this setback only once. */
  hasHappened = false;
  /** The tree has not become whole again, so the run ends. */
  hasLeftModel = false;
  #blocks: (path: string) => boolean = () => false;

  /** Call it before a node is created on this transport. */
  attach(transport: Transport): void {
    wrappedStarters.set(transport, (starter): Starter => {
      const start: Starter["start"] = (context) => {
        if (!this.#blocks(context.path)) return starter.start(context);
        this.blocked.add(context.path);
        return Promise.reject(new DependencyDownError("testNode lets this start fail"));
      };
      return { start, outlivesParent: starter.outlivesParent === true };
    });
  }

  /** One step for each running child that would be restarted, and a variant of each of `steps`, which may list a child. */
  steps(tree: TestTree, machines: RunMachines, steps: readonly RunStep[]): readonly RunStep[] {
    const listeners = this.hasHappened ? [] : machines.running.filter(handlesFailures);
    const crashes = listeners.flatMap((parent) => this.#crashes(tree, machines, parent));
    const listing = listeners.filter(({ runtime }) => runtime.core.options.supervision.template !== null);
    const isNew = (path: string): boolean =>
      listing.some((parent) => parentPath(path) === parent.path && !isDeclared(parent.runtime.core, lastToken(path)));
    const withFailure = (step: RunStep): RunStep => ({
      ...step,
      id: `${step.id}, and new children cannot start`,
      text: `${step.text ?? step.id}, and new children cannot start`,
      kind: step.kind === "recovery" ? "recovery" : "setback",
      take: () => this.#block(tree, machines, isNew, () => step.take()),
    });
    return [...crashes, ...(listing.length === 0 ? [] : steps.map(withFailure))];
  }

  recovery(tree: TestTree, machines: RunMachines): RunStep {
    const isWaiting = (path: string): boolean =>
      stateOf(machines, path) !== "running" && stateOf(machines, path) !== undefined;
    const take = async (): Promise<void> => {
      const isBack = (): boolean => {
        tree.releaseStarts();
        return ![...this.blocked].some(isWaiting) && machines.areSynchronized;
      };
      this.#blocks = () => false;
      this.hasLeftModel = !(await tree.clock.runUntil(isBack, { withinMs: tree.stepMs }));
      this.blocked.clear();
    };
    return { id: "children can start again", kind: "recovery", take };
  }

  #crashes(tree: TestTree, machines: RunMachines, { node, runtime }: Member): readonly RunStep[] {
    const { intensity, childIntensity } = runtime.core.options.supervision;
    if (intensity === 0 || childIntensity === 0) return [];
    const restartable = node
      .whichChildren()
      .filter(({ state, restart }) => state === "running" && restart !== null && restart !== "temporary");
    return restartable.map(({ id, path }) => {
      const crash = (): void => runtime.owned.supervision.condemn(id, "testNode has crashed this child");
      const take = (): Promise<void> => this.#block(tree, machines, (each) => each === path, crash, path);
      return { id: `${path} crashes and cannot start`, kind: "setback", take };
    });
  }

  /** Lets the tree work until each parent has been told of its blocked children, or has dropped them. */
  async #block(
    tree: TestTree,
    machines: RunMachines,
    blocks: (path: string) => boolean,
    cause: () => unknown,
    crashed?: string,
  ): Promise<void> {
    this.#blocks = blocks;
    if (crashed !== undefined) this.blocked.add(crashed);
    await cause();
    await tree.clock.advance(START_MS);
    const isTold = (path: string): boolean =>
      stateOf(machines, path) === undefined ||
      machines.at(parentPath(path) ?? "")?.machine.record.failedChildren.has(lastToken(path)) === true;
    await tree.clock.runUntil(() => [...this.blocked].every(isTold), { withinMs: tree.stepMs });
    this.hasHappened = this.blocked.size > 0;
    if (!this.hasHappened) this.#blocks = () => false;
  }
}

function handlesFailures({ machine }: Member): boolean {
  return describeMachine(machine.original).transitions.some(({ event }) => event === CHILD_FAILED);
}

/** Undefined for a child that its supervisor has forgotten. */
function stateOf(machines: RunMachines, path: string): string | undefined {
  const parent = machines.at(parentPath(path) ?? "");
  return parent?.runtime.owned.supervision.machine.get(lastToken(path))?.state;
}
