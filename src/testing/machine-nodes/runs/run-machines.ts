/**
 * The machines under test in one run: the node's own, and with `subtree` those of its descendants.
 *
 * A descendant's _label_ is its name in the report: its path, with `*` for the id of each child of a template.
 */
import { machinesOfStarters } from "../../../machine-nodes/children.js";
import { machineHostOf } from "../../../machine-nodes/host.js";
import type { Outbox } from "../../../machine-nodes/events/outbox.js";
import type { Node } from "../../../node-api/node.js";
import type { ChildInfo } from "../../../tree/node/owned-children/child-operations.js";
import type { NodeRuntime } from "../../../tree/node/runtime.js";
import { lastToken, parentPath, pathBelow } from "../../../tree/protocol/path.js";
import type { MachineView } from "../../../statechart/view.js";
import { isDeclared } from "../../nodes/added-children.js";
import { RunAsks } from "./run-asks.js";
import type { PendingHeldTimer, TestedMachine } from "../tested-machine.js";

export interface ProbedNode {
  readonly node: Node;
  readonly runtime: NodeRuntime;
  readonly machine: TestedMachine;
  /** Only for a durable or live actor, whose `node` is the tested one. */
  readonly actor?: { readonly isDurable: boolean; readonly outbox: Outbox; readonly routes: readonly string[] };
}

export interface Member extends ProbedNode {
  readonly path: string;
  readonly label: string;
  /** What stands before its states and steps in a failing path: nothing for the node's own machine, or else its path. */
  readonly prefix: string;
}

export interface MemberTimer extends PendingHeldTimer {
  readonly member: Member;
}

export class RunMachines {
  readonly own: Member;
  readonly asks: RunAsks = new RunAsks();
  /** Those that may have done something in this step, including the ones that it has ended. */
  #active: Member[];
  /** The latest member at each path. */
  readonly #latest = new Map<string, Member>();

  constructor(own: ProbedNode) {
    const { path } = own.node;
    this.own = { ...own, path, label: path, prefix: "" };
    this.asks.watch(own.machine);
    this.#active = [this.own];
    this.#latest.set(path, this.own);
  }

  get active(): readonly Member[] {
    return this.#active;
  }

  /** The descendants whose machine runs, sorted by path. */
  get descendants(): readonly Member[] {
    const running = this.#active.filter((member) => member !== this.own && member.machine.view?.status === "active");
    return running.toSorted((one, other) => (one.path < other.path ? -1 : 1));
  }

  get running(): readonly Member[] {
    return [this.own, ...this.descendants];
  }

  get areSynchronized(): boolean {
    return this.#active.every(({ node, runtime }) => runtime.core.isOver || node.state === "SYNCHRONIZED");
  }

  /** Whether every descendant that has crashed is back. A parent's thresholds may keep it SYNCHRONIZED without one. */
  get areRestarted(): boolean {
    return this.areSynchronized && !this.running.some(({ node }) => node.whichChildren().some(isRestarting));
  }

  /** Whether an event waits for its next try, although its target has restarted. */
  get areRetrying(): boolean {
    if (!this.areSynchronized) return false;
    const { running } = this;
    const targets = running.flatMap(
      ({ node, actor }) => actor?.outbox.targets ?? machineHostOf(node)?.outbox?.targets ?? [],
    );
    return targets.some((target) => running.some((member) => this.#receivesFor(member, target)));
  }

  /** Whether events for the target go to this member, to its pool, or through a running child that is not under test. */
  #receivesFor({ path, node }: Member, target: string): boolean {
    if (pathBelow(target, path) !== null) return true;
    const [childId] = pathBelow(path, target)?.split(".") ?? [];
    if (this.#latest.has(`${path}.${childId}`)) return false;
    return node.whichChildren().some(({ id, state }) => id === childId && state === "running");
  }

  /** The events that they have processed in this step. */
  get eventCount(): number {
    return this.#active.reduce((count, { machine }) => count + machine.record.passed.length, 0);
  }

  /** Earliest first. */
  get timers(): readonly MemberTimer[] {
    const timers = this.running.flatMap((member) => member.machine.timers.map((timer) => ({ ...timer, member })));
    return timers.toSorted((one, other) => one.held.dueAtMs - other.held.dueAtMs);
  }

  /** By path. A descendant that was stopped has none. */
  get views(): Readonly<Record<string, MachineView>> {
    const views: Record<string, MachineView> = {};
    for (const member of this.#latest.values()) {
      const { view } = member.machine;
      if (view !== null && (view.status !== "stopped" || member === this.own)) views[member.path] = view;
    }
    return views;
  }

  /** The paths of the children that the nodes declare, or have had in this step. */
  get childPaths(): readonly string[] {
    const ofParents = this.#active.flatMap(({ path, runtime }) =>
      [...runtime.core.options.children, ...runtime.children.all()].map(({ id }) => `${path}.${id}`),
    );
    return [...ofParents, ...this.#active.map(({ path }) => path)];
  }

  at(path: string): Member | undefined {
    return this.#latest.get(path);
  }

  /** Whether the node at this path is outside the subtree, or is or lies below a declared child without a machine. */
  isStandIn(path: string): boolean {
    // No node has a slash in its path, and an actor may not exist yet.
    if (this.#latest.has(path) || path.includes("/")) return false;
    const above = parentPath(path);
    if (above === null || pathBelow(this.own.path, path) === null) return true;
    const declared = this.#latest.get(above)?.runtime.core.options.children.find(({ id }) => id === lastToken(path));
    if (declared === undefined) return this.isStandIn(above);
    return declared.owned === null || !machinesOfStarters.has(declared.owned.starter);
  }

  /** Takes a descendant or an actor. */
  add(probed: ProbedNode, path = probed.node.path, label = this.#labelOf(path)): Member {
    const member = { ...probed, path, label, prefix: `${path}: ` };
    this.#latest.set(path, member);
    this.#active.push(member);
    this.asks.watch(member.machine);
    return member;
  }

  beginStep(): void {
    this.#active = this.#active.filter((member) => member === this.own || !member.runtime.core.isOver);
    for (const { machine } of this.#active) machine.beginStep();
  }

  #labelOf(path: string): string {
    const above = parentPath(path) ?? "";
    const parent = this.#latest.get(above);
    const id = lastToken(path);
    if (parent === undefined) return `${this.#labelOf(above)}.${id}`;
    return `${parent.label}.${isDeclared(parent.runtime.core, id) ? id : "*"}`;
  }
}

function isRestarting({ state }: ChildInfo): boolean {
  return state === "restarting" || state === "starting";
}
