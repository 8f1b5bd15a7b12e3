/** They lock one name or two, read or write, and have their time with it. */
import { type HeldLock, type LockMode, locks } from "../../../src/services.js";
import { firstImpossible } from "../../simulation/linearizability/check.js";
import { type LockOperation, lockModel } from "../../simulation/linearizability/models.js";
import { type Leaf, pick, type Recorded, type Stage, type Users } from "./stage.js";

const NAMES = ["x", "y", "z"] as const;

interface Holding {
  readonly by: string;
  readonly name: string;
  readonly mode: LockMode;
  readonly held: HeldLock;
  readonly leaf: Leaf;
  /** Until then it is held. */
  readonly release: Recorded<LockOperation>;
}

export class LockUsers implements Users {
  readonly #stage: Stage;
  readonly #holdings = new Set<Holding>();
  readonly #histories = new Map<string, Recorded<LockOperation>[]>(NAMES.map((name) => [name, []]));

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async use(leaf: Leaf): Promise<void> {
    const { random } = this.#stage;
    const mode = random() < 0.3 ? "read" : "write";
    const first = pick(random, ...NAMES);
    const names = random() < 0.2 ? [...new Set([first, pick(random, ...NAMES)])] : [first];
    const calledMs = this.#stage.nowMs;
    const patience = random() < 0.3 ? { timeoutMs: 1 + random() * 3_000 } : {};
    const held = await (random() < 0.1
      ? locks(leaf.node).tryAcquire(names, { mode })
      : locks(leaf.node).acquire(names, { mode, ...patience }));
    if (held === null) return;
    // A grant that was read too late is nobody's.
    const holdings = held.isHeld ? names.map((name) => this.#granted({ name, mode, held, leaf }, calledMs)) : [];
    await leaf.pause(random() ** 3 * 4_000);
    for (const { release } of holdings) release.calledMs = Math.min(release.calledMs, this.#stage.nowMs);
    await held.release();
    if (!held.signal.aborted) for (const { release } of holdings) release.returnedMs = this.#stage.nowMs;
  }

  check(): void {
    for (const holding of this.#holdings) {
      if (holding.held.isHeld && holding.leaf.host.isAlive) continue;
      holding.release.calledMs = Math.min(holding.release.calledMs, this.#stage.nowMs);
      this.#holdings.delete(holding);
    }
    // What a log has lost of its leases, nobody knows: docs/concepts/guarantees.md.
    if (this.#stage.hasLost) return;
    for (const one of this.#holdings) {
      for (const other of this.#holdings) {
        if (one === other || one.name !== other.name || (one.mode === "read" && other.mode === "read")) continue;
        this.#stage.breaks(`${one.by} and ${other.by} both hold ${one.name}`);
      }
    }
  }

  async conclude(): Promise<void> {
    if (this.#stage.hasLost) return;
    for (const [name, history] of this.#histories) {
      const wrong = firstImpossible(
        lockModel,
        history.filter(({ calledMs }) => calledMs < Infinity),
      );
      if (wrong !== null) this.#stage.breaks(`the history of the lock ${name} has no order: ${JSON.stringify(wrong)}`);
    }
  }

  #granted(holding: Pick<Holding, "name" | "mode" | "held" | "leaf">, calledMs: number): Holding {
    const { name, mode, held, leaf } = holding;
    const token = held.tokenOf(name);
    const by = `${leaf.name}#${token}`;
    const release = { operation: { type: "release", by } as const, calledMs: Infinity, returnedMs: Infinity };
    const granted = { type: "acquire", by, mode, token } as const;
    this.#stage.note(`${by} has ${name} to ${mode}`);
    this.#histories.get(name)?.push({ operation: granted, calledMs, returnedMs: this.#stage.nowMs }, release);
    const complete = { ...holding, by, release };
    this.#holdings.add(complete);
    return complete;
  }
}
