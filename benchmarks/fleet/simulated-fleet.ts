/** Head office and its autonomous sites in virtual time, declared as in the guide to fleets. */
import { createNode, type Node, type NodeOptions } from "fractal-tree";
import { SimulatedWorld } from "fractal-tree/testing";

export type Timing = Pick<NodeOptions, "heartbeat" | "failureDetector">;

export const SLOW_HEARTBEAT: Timing = {
  heartbeat: { minMs: 60_000, maxMs: 60_000 },
  failureDetector: { deadMs: 180_000 },
};

interface FleetOptions {
  readonly sites: number;
  readonly hasDevice?: boolean;
  readonly timing?: Timing;
  /** Returns further options for each start of head office. */
  readonly office?: () => Partial<NodeOptions>;
}

export class SimulatedFleet {
  readonly world = new SimulatedWorld({ seed: 1 });
  readonly ids: readonly string[];
  deviceStarts = 0;
  documentsReceived = 0;
  /** The sites whose state the current head office has. */
  readonly #reporters = new Set<string>();

  static async start(options: FleetOptions): Promise<SimulatedFleet> {
    const fleet = new SimulatedFleet(options);
    await fleet.untilComplete();
    return fleet;
  }

  private constructor(options: FleetOptions) {
    this.ids = Array.from({ length: options.sites }, (_, index) => `s${index}`);
    this.#addOffice(options);
    for (const id of this.ids) this.#addSite(id, options);
  }

  get office(): Node {
    return this.world.node("hq");
  }

  /** Gives each site its own link, so that a broadcast counts once per site. The returned function adds up their bytes. */
  meter(bytesPerSecond = Infinity): () => number {
    const links = this.ids.map((id) => this.world.network.throttle([id], bytesPerSecond));
    return () => links.reduce((sum, link) => sum + link.sentBytes + link.receivedBytes, 0);
  }

  untilComplete(): Promise<void> {
    return this.until(() => this.#reporters.size === this.ids.length && this.office.state === "SYNCHRONIZED");
  }

  async until(condition: () => boolean): Promise<void> {
    if (await this.world.until(condition, { withinMs: 300_000 })) return;
    throw new Error(`still false after five minutes: ${condition.toString()}`);
  }

  #addOffice({ timing, office: further }: FleetOptions): void {
    this.world.process("hq", (here) => {
      const office = createNode({
        path: "hq",
        ...here,
        ...timing,
        ...further?.(),
        logger: "silent",
        children: this.ids.map((id) => ({ id })),
        acceptJoining: false,
        initTimeoutMs: 1,
        thresholds: { failed: { count: Number.MAX_SAFE_INTEGER } },
      });
      this.#reporters.clear();
      office.on("child.reported", ({ id }) => void this.#reporters.add(id));
      return office;
    });
  }

  #addSite(id: string, { timing, hasDevice = false }: FleetOptions): void {
    const start = this.world.starter((here, { path }) => {
      this.deviceStarts++;
      return createNode({ path, ...here, logger: "silent" });
    });
    const children = hasDevice ? [{ id: "device", start }] : [];
    const site = this.world.process(id, (here) =>
      createNode({ path: `hq.${id}`, ...here, ...timing, logger: "silent", autonomous: true, children }),
    );
    site.setReported({ firmware: "1.4.0", alarms: [] });
    site.on("sync.received", () => void this.documentsReceived++);
  }
}
