/** The running nodes that share an inspector, by path. During a handover a path has two, and the newer one is shown. */
import { compareEpochs } from "../../../../machines/node/epoch.js";
import type { NodeCore } from "../core/core.js";

export interface RunningNode {
  readonly core: NodeCore;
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

  /** Whether a living node with a newer epoch runs at the node's path. */
  isOutranked({ core }: RunningNode): boolean {
    return this.at(core.path).some((other) => !other.isLost && compareEpochs(other.core.epoch, core.epoch) > 0);
  }

  /** Marks the node with this boot id, or with any if it is null. A node that was only cut off corrects that soon. */
  markLost(path: string, boot: string | null): void {
    for (const node of this.at(path)) {
      if (boot === null || node.core.boot === boot) node.isLost = true;
      node.repeatSoon();
    }
  }
}
