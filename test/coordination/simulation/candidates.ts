/** Processes that stand for the root of a simulated tree, and host its services when it is their turn. */
import { createNode, elect, type Log, type Node, type Term } from "../../../src/index.js";
import { hosting, type HostingOptions } from "../../../src/services.js";
import type { SimulatedHost } from "../../../src/testing/index.js";
import type { Truth } from "../../log/simulation/truth.js";
import { countingMachine } from "./counter-users.js";
import type { Stage } from "./stage.js";

export interface Candidate {
  readonly host: SimulatedHost;
  readonly log: Log;
  /** Called with each root of this process before it starts. */
  readonly onRoot?: (root: Node) => void;
}

/** How long a root may take to end that does not lead any more, of its own time, milliseconds. */
const LEAVING_MS = 6_000;

interface Reign {
  readonly host: SimulatedHost;
  readonly term: Term;
}

export class Candidates {
  readonly #stage: Stage;
  readonly #truth: Truth;
  readonly #reigns = new Set<Reign>();
  readonly #options: HostingOptions;

  constructor(stage: Stage, truth: Truth, options: HostingOptions = {}) {
    this.#options = options;
    this.#stage = stage;
    this.#truth = truth;
  }

  /** Those that are sure to be the only ones. */
  get sure(): readonly Reign[] {
    return [...this.#reigns].filter(({ host, term }) => host.isAlive && term.isSure);
  }

  async stand({ host, log, onRoot }: Candidate): Promise<void> {
    const { clock, random, transport } = host;
    const snapshotEvery = 5 + Math.floor(random() * 200);
    for await (const term of elect("shop", { log, clock, random, id: host.name, snapshotEvery })) {
      const reign = { host, term };
      this.#reigns.add(reign);
      this.#stage.note(`${host.name} leads by ${term.number}`);
      const options = { leaseMs: 10_000, store: { historyMax: 500 }, machines: [countingMachine], ...this.#options };
      const shop = createNode({ path: "shop", transport, clock, random, ...hosting(term, options) });
      shop.on("node.fenced", () => {});
      let deposedMs = Infinity;
      void term.ended.then(() => (deposedMs = this.#stage.nowMs));
      shop.on("child.changed", ({ id, state }) => {
        const isLate = this.#stage.nowMs > deposedMs + LEAVING_MS;
        if (isLate && state === "opening") this.#stage.breaks(`${host.name} was deposed, and gains ${id}`);
      });
      onRoot?.(shop);
      await shop.start();
      this.#stage.note(`${host.name} ended: ${await shop.ended}`);
      this.#reigns.delete(reign);
    }
  }

  check(): void {
    const { sure } = this;
    for (const reign of this.#reigns) if (!reign.host.isAlive) this.#reigns.delete(reign);
    if (sure.length > 1) this.#stage.breaks(`${sure.map(({ host }) => host.name).join(" and ")} are sure to lead`);
    const [holder] = sure;
    if (this.#stage.hasLost || holder === undefined || holder.term.number === this.#truth.place.term) return;
    this.#stage.breaks(`${holder.host.name} is sure of ${holder.term.number}, the log is at ${this.#truth.place.term}`);
  }
}
