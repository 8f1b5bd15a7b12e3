/** Head office. Its registry says which sites exist, and which settings each should have. */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { createNode, type Node, type Transport } from "fractal-tree";
import { type RaftLog, raftLog } from "fractal-tree/raft";
import { hosting } from "fractal-tree/services";
import { z } from "zod";
import { Books } from "./books.js";
import { Settings, SiteState } from "./contract.js";
import { loadRequired, save } from "./files.js";

const Overrides = Settings.partial().strict();
const SiteId = z.string().regex(/^[\w-]+$/);
export const Registry = z.strictObject({ defaults: Settings.strict(), sites: z.record(SiteId, Overrides) });
export type Registry = z.infer<typeof Registry>;

export class HeadOffice {
  readonly node: Node;
  readonly books: Books;
  readonly #log: RaftLog;
  readonly #file: string;
  #registry: Registry;

  constructor(transport: Transport, folder: string) {
    this.#file = join(folder, "registry.json");
    this.#registry = loadRequired(this.#file, Registry);
    this.#log = raftLog({ dir: join(folder, "log") });
    this.node = createNode({
      path: "hq",
      transport,
      // The log keeps the task queue, the bookings and the workflows' runs on disk.
      ...hosting(this.#log),
      children: Object.keys(this.#registry.sites).map((id) => ({ id })),
      acceptJoining: false,
      // A site is granted only what its till's link needs. Without this, one faulty site could end head office.
      confine: () => ({ creates: ["sale"], works: ["refund", "step:countOrders"] }),
      // Offline sites do not delay the start.
      initTimeoutMs: 1,
    });
    this.books = new Books(this.node);
    this.#publish();
  }

  async start(): Promise<void> {
    await this.node.start();
    await this.books.open();
  }

  /** Leaves the sites running. */
  async stop(): Promise<void> {
    await this.node.stop();
    await this.#log.close();
  }

  /** The site's latest state, or undefined if this process has received no valid one. */
  stateOf(id: string): SiteState | undefined {
    return SiteState.safeParse(this.node.child(id)?.reported).data;
  }

  alarms(): string[] {
    return this.node.children().flatMap(({ id }) => this.stateOf(id)?.alarms.map((alarm) => `${id}.${alarm}`) ?? []);
  }

  /** Changes settings in the registry. An offline site gets them when it returns. */
  change(edit: (registry: Registry) => void): void {
    const registry = structuredClone(this.#registry);
    edit(registry);
    save(this.#file, Registry.parse(registry));
    this.#registry = registry;
    this.#publish();
  }

  /** Installs a firmware wave by wave. It rolls back the first wave with a failure, halts, and returns the failures. */
  async rollOut(firmware: string, waves: readonly (readonly string[])[], timeoutMs = 60_000): Promise<string[]> {
    for (const wave of waves) {
      const unknown = wave.find((id) => this.node.child(id) === undefined);
      if (unknown !== undefined) return [`${unknown}: not in the registry`];
      const before = this.#registry.sites;
      this.#setFirmware(wave, () => firmware);
      const outcomes = await Promise.all(wave.map((id) => this.#failureOf(id, timeoutMs)));
      const failures = outcomes.filter((failure) => failure !== null);
      if (failures.length === 0) continue;
      this.#setFirmware(wave, (id) => before[id]?.firmware);
      return failures;
    }
    return [];
  }

  #setFirmware(ids: readonly string[], firmwareOf: (id: string) => string | undefined): void {
    this.change(({ sites }) => {
      for (const id of ids) sites[id] = { ...sites[id], firmware: firmwareOf(id) };
    });
  }

  /** Waits until the site has applied or rejected its current settings. */
  async #failureOf(id: string, timeoutMs: number): Promise<string | null> {
    const { clock } = this.node;
    const deadlineMs = clock.now() + timeoutMs;
    while (clock.now() < deadlineMs) {
      const { applied, rejected } = this.stateOf(id) ?? {};
      if (isDeepStrictEqual(applied, this.#settingsOf(id))) return null;
      if (rejected && isDeepStrictEqual(rejected.document, this.#settingsOf(id))) return `${id}: ${rejected.reason}`;
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, 100));
    }
    return `${id}: no report within ${timeoutMs} ms`;
  }

  #settingsOf(id: string): Settings {
    const { defaults, sites } = this.#registry;
    const { priceCents = defaults.priceCents, firmware = defaults.firmware } = sites[id] ?? {};
    return { priceCents, firmware };
  }

  #publish(): void {
    this.node.synchronize((id) => this.#settingsOf(id));
  }
}
