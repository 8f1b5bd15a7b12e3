/** The running nodes that share an inspector, by path. During a handover a path has two. */
import type { AnyActorRef } from "xstate";
import type { NodeCore } from "../../tree/node/core/core.js";

export interface RunningNode {
  readonly core: NodeCore;
  /** Its actor, as the inspector knows it. */
  readonly view: AnyActorRef;
  /** Whether a neighbour has declared the node dead, and the node has not repeated its snapshot since. */
  isLost: boolean;
  /** Reports the node's current snapshot again after a short delay. */
  repeatSoon(): void;
}

export class RunningNodes {
  readonly #byPath = new Map<string, readonly RunningNode[]>();

  at(path: string): readonly RunningNode[] {
    return this.#byPath.get(path) ?? [];
  }

  add(node: RunningNode): void {
    const { path } = node.core;
    this.#byPath.set(path, [...this.at(path), node]);
  }

  delete(node: RunningNode): void {
    const { path } = node.core;
    const others = this.at(path).filter((other) => other !== node);
    if (others.length === 0) this.#byPath.delete(path);
    else this.#byPath.set(path, others);
  }

  /** Marks the node with this boot id, or with any if it is null. A node that was only cut off corrects that soon. */
  markLost(path: string, boot: string | null): void {
    for (const node of this.at(path)) {
      if (boot === null || node.core.boot === boot) node.isLost = true;
      node.repeatSoon();
    }
  }
}
