/**
 * Announces which version of each workflow this process has defined.
 *
 * A name means the highest version that a live process announces. So a deploy takes effect with its first process, an old
 * process that restarts does not undo it, and a rollback takes effect when the last newer process is gone.
 */
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import { announcedVersion, type Peer, type StateManager } from "../state/state-manager.js";

export class Deployments {
  announced: readonly Required<WorkflowName>[] = [];
  readonly #state: StateManager;
  /** What this process has last told the state that each name means. */
  readonly #marked = new Map<string, number>();

  constructor(state: StateManager) {
    this.#state = state;
  }

  /** A process that defines several versions announces the highest. */
  add({ name, version }: Required<WorkflowName>): void {
    const before = this.announced.find((each) => each.name === name)?.version ?? 0;
    const others = this.announced.filter((each) => each.name !== name);
    this.announced = [...others, { name, version: Math.max(before, version) }];
    this.#marked.delete(name);
  }

  /** Stores what the names mean among these peers, for the time when no process that announces them is running. */
  async mark(peers: readonly Peer[]): Promise<void> {
    for (const { name, version: own } of this.announced) {
      const version = Math.max(own, announcedVersion(peers, name) ?? 0);
      if (this.#marked.get(name) === version) continue;
      await this.#state.markDeployed?.({ name, version });
      this.#marked.set(name, version);
    }
  }
}
