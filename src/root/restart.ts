/**
 * Decides which leases a root on a folder need not wait for after a restart.
 *
 * The folder's lock proves only that the earlier process is gone. Its child processes may still run and believe in their
 * leases. So a lease is marked when it opens, if its node lives in the process that holds the lock. A lock file proves
 * nothing, in either process.
 */
import type { Lease } from "../../machines/leases/lease-tables.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Node } from "../node-api/node.js";
import { threadBoots } from "../tree/supervision/boots.js";
import { isInThread } from "../tree/node/core/thread-peers.js";

/** `strong` if the system holds the lock for the process, and `weak` for a lock file. */
export type FolderLockKind = "strong" | "weak";

export class Restart {
  readonly #root: Node;
  readonly #lock: FolderLockKind;
  #inherited: ReadonlyMap<string, Lease> = new Map();

  constructor(root: Node, lock: FolderLockKind) {
    this.#root = root;
    this.#lock = lock;
  }

  /** Returns a new lease as it is to be stored. */
  mark(lease: Lease): Lease {
    return this.#lock === "strong" && this.#isInThisProcess(lease) ? { ...lease, holdsFolder: true } : lease;
  }

  /** Takes the leases that a new root finds. Some are of this process, if only its root was replaced. */
  inherit(leases: readonly (readonly [name: string, lease: Lease])[]): void {
    this.#inherited = new Map(leases.filter(([, lease]) => !this.#isInThisProcess(lease)));
  }

  isInherited(lease: string): boolean {
    return this.#inherited.has(lease);
  }

  /** Whether the holder of an inherited lease has certainly ended. */
  isGone(lease: string): boolean {
    return this.#lock === "strong" && this.#inherited.get(lease)?.holdsFolder === true;
  }

  #isInThisProcess({ boot }: Lease): boolean {
    const core = coreOf(this.#root);
    return boot === this.#root.boot || (core !== undefined && isInThread(core, boot)) || threadBoots.has(boot);
  }
}
