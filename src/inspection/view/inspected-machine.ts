/**
 * Reports a user's machine and its children to the option `inspect`. XState reports no snapshot for a step that throws,
 * and an active one for a step whose deferred effect throws. An inspector would show such an actor as running for ever.
 */
import type { AnyActorRef, AnyEventObject, InspectedSnapshotEvent, InspectionEvent, Snapshot } from "xstate";
import { Mailboxes } from "../../statechart/mailboxes.js";
import type { Inspect } from "../../tree/node/options/options.js";
import { createMachineView, withViews } from "./actor-views.js";
import { type InspectedTree, treeOf } from "./inspected-tree.js";

/** Returns the inspector for a user's machine, which appears below the node at `path`. */
export function inspectMachine(path: string, inspect: Inspect): (event: InspectionEvent) => void {
  const machine = new InspectedMachine(path, treeOf(inspect));
  return (event) => machine.report(event);
}

class InspectedMachine {
  readonly #path: string;
  readonly #tree: InspectedTree;
  readonly #mailboxes = new Mailboxes();
  /** The actors that have failed, until a snapshot has shown that. */
  readonly #failed = new Set<object>();

  constructor(path: string, tree: InspectedTree) {
    this.#path = path;
    this.#tree = tree;
  }

  report(event: InspectionEvent): void {
    const actor = event.actorRef as AnyActorRef;
    if (event.type === "@xstate.actor") this.#add(actor);
    if (event.type === "@xstate.event") this.#mailboxes.add(event);
    if (event.type === "@xstate.snapshot") this.#stepped(actor, event);
    if (event.type === "@xstate.snapshot" && this.#failed.has(actor)) this.#showFailure(actor, event.event);
    else this.#tree.report(this.#path, withViews(event));
  }

  #add(actor: AnyActorRef): void {
    createMachineView(actor, this.#tree.actorAt(this.#path), this.#tree.id);
    actor.subscribe({ error: () => this.#awaitSnapshot(actor) });
  }

  /** The snapshot of `fromTransition` stays active at its stop. */
  #stepped(actor: AnyActorRef, { event, snapshot }: InspectedSnapshotEvent): void {
    if (snapshot.status === "active" && event.type !== "xstate.stop") this.#mailboxes.take(actor, event);
    else this.#mailboxes.close(actor);
  }

  /** If XState reports a snapshot, it does so before the step returns. */
  #awaitSnapshot(actor: AnyActorRef): void {
    const event = this.#mailboxes.currentOf(actor)?.event ?? { type: "xstate.stop" };
    this.#mailboxes.close(actor);
    this.#failed.add(actor);
    queueMicrotask(() => this.#showFailure(actor, event));
  }

  #showFailure(actorRef: AnyActorRef, event: AnyEventObject): void {
    if (!this.#failed.delete(actorRef)) return;
    const snapshot = actorRef.getSnapshot() as Snapshot<unknown>;
    this.#tree.report(this.#path, withViews({ type: "@xstate.snapshot", actorRef, snapshot, event, rootId: "" }));
  }
}
