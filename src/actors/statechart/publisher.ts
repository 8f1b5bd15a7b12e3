/**
 * Shows the committed steps of one durable actor to the references that its invocations and actions hold. It outlives
 * the actor's trees. Call `add` for each saved snapshot, `publish` after its commit, and `resume` before a restore.
 */
import type { AnyActorRef, Snapshot } from "xstate";
import type { Member } from "./durable-logic.js";
import { optionsOf } from "./durable-persist.js";
import type { Handle } from "./handle.js";
import type { ActorPath } from "./snapshot-codec.js";

/** An actor of the tree, as one step left it. */
export interface Entry {
  readonly member: Member;
  readonly snapshot: Snapshot<unknown>;
}

export interface Publication {
  /** The stored snapshot. Its identity tells which step a restore continues from. */
  readonly bytes: Uint8Array | undefined;
  /** The running actors, and those that ended in the step. */
  readonly entries: readonly Entry[];
  /** Undefined once this one is published. */
  previous: Publication | undefined;
}

export class Publisher {
  #latest: Publication | undefined;
  #published: Publication | undefined;

  /** Whether no step waits for its commit. */
  get isSettled(): boolean {
    return this.#latest === this.#published;
  }

  add(bytes: Uint8Array | undefined, entries: readonly Entry[]): Publication {
    return (this.#latest = { bytes, entries, previous: this.#latest });
  }

  publish(publication: Publication): void {
    publication.previous = undefined;
    this.#published = publication;
    for (const { member, snapshot } of publication.entries) member.handle.snapshot = snapshot;
  }

  /** Forgets the steps after the one that saved these bytes. Returns a lookup of the actors that were running then. */
  resume(bytes: Uint8Array | undefined): (path: ActorPath) => Handle | undefined {
    while (this.#latest !== undefined && this.#latest.bytes !== bytes) this.#latest = this.#latest.previous;
    if (this.#latest === undefined) {
      this.#published = undefined;
      return () => undefined;
    }
    const handles = new Map(runningIn(this.#latest).map(({ path, handle }) => [JSON.stringify(path), handle]));
    return (path) => handles.get(JSON.stringify(path));
  }

  /** The running actors that have a `systemId`, by that id. */
  registered(): Map<string, AnyActorRef> {
    const actors = new Map<string, AnyActorRef>();
    for (const { ref } of runningIn(this.#published)) {
      const { systemId } = optionsOf(ref);
      if (systemId !== undefined) actors.set(systemId, ref);
    }
    return actors;
  }
}

function runningIn(publication: Publication | undefined): Member[] {
  const running = publication?.entries.filter(({ snapshot }) => snapshot.status === "active") ?? [];
  return running.map(({ member }) => member);
}
