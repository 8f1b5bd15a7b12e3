/** They stand for election, and lead for a while. */
import { elections, type Leadership } from "../../../src/services.js";
import { clientOf } from "../../../src/coordination/client/client.js";
import { type Leaf, pick, type Stage, type Users } from "./stage.js";

interface Leading {
  readonly name: string;
  readonly leaf: Leaf;
  readonly leadership: Leadership;
  /** Whether it has been asked to end, and is still entitled to finish its loop body. */
  readonly isDraining: () => boolean;
}

export class ElectionUsers implements Users {
  readonly #stage: Stage;
  readonly #leading = new Set<Leading>();
  readonly #tokens = new Map<string, number>();
  #rivalsSinceMs = Infinity;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async use(leaf: Leaf): Promise<void> {
    const { random } = this.#stage;
    const name = pick(random, "reports", "billing");
    const priority = Math.floor(random() * 3);
    const impatience = new AbortController();
    if (random() < 0.3) void leaf.pause(random() * 3_000).then(() => impatience.abort());
    for await (const leadership of elections(leaf.node).elect(name, {
      priority,
      id: leaf.name,
      signal: impatience.signal,
      drainTimeoutMs: 600_000,
    })) {
      const lease = leadership.signal.aborted ? null : await clientOf(leaf.node).lease();
      let isInBody = true;
      const isDraining = (): boolean => isInBody && impatience.signal.aborted && lease?.signal.aborted === false;
      this.#won({ name, leaf, leadership, isDraining });
      await leaf.pause(random() ** 2 * 5_000);
      isInBody = false;
      if (random() < 0.3) await leadership.resign({ to: leaf.name });
      break;
    }
  }

  #won(leading: Leading): void {
    const { name, leaf, leadership } = leading;
    const latest = this.#tokens.get(name) ?? 0;
    this.#stage.note(`${leaf.name} leads ${name} by ${leadership.token}`);
    if (leadership.signal.aborted) return;
    if (leadership.token <= latest && !this.#stage.hasLost)
      this.#stage.breaks(`${leaf.name} leads ${name} by ${leadership.token}, after ${latest}`);
    this.#tokens.set(name, Math.max(latest, leadership.token));
    this.#leading.add(leading);
  }

  check(): void {
    const { nowMs, hasLost } = this.#stage;
    for (const leading of this.#leading) {
      const isOver = leading.leadership.signal.aborted && !leading.isDraining();
      if (isOver || !leading.leaf.host.isAlive) this.#leading.delete(leading);
    }
    const rivals = hasLost ? null : this.#rivals();
    if (rivals === null) this.#rivalsSinceMs = Infinity;
    else this.#rivalsSinceMs = Math.min(this.#rivalsSinceMs, nowMs);
    // Who stood still knows it once his timers have run, which takes no time.
    if (nowMs > this.#rivalsSinceMs) this.#stage.breaks(`${rivals?.join(" is led by ")}`);
  }

  /** Two that lead the same, and do not stand still. */
  #rivals(): readonly string[] | null {
    const awake = [...this.#leading].filter(({ leaf }) => !leaf.host.isPaused);
    for (const { name, leaf } of awake) {
      const other = awake.find((each) => each.name === name && each.leaf !== leaf);
      if (other !== undefined) return [name, leaf.name, other.leaf.name];
    }
    return null;
  }

  async conclude(leaf: Leaf): Promise<void> {
    if (this.#stage.hasLost) return;
    for (const name of ["reports", "billing"]) {
      // Before the question: another one may win while the answer is on its way.
      const latest = this.#tokens.get(name) ?? 0;
      const { leader } = await elections(leaf.node).describe(name);
      if (leader !== null && leader.token < latest)
        this.#stage.breaks(`${name} is led by ${leader.token} after ${latest}`);
    }
  }
}
