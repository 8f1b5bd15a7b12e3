/**
 * Has the other members know what one replica knows.
 *
 * RT1. Each is told what this one knows, again and again until it has taken it; then nothing is sent until there is something new.
 * RT2. Whoever comes, or comes back, tells all others: by that they learn what it lacks, and tell it.
 * RT3. A process that was replaced, or ends before it has met all, leaves what nobody had heard to whoever of the others takes it.
 */
import type { ReplicaLegacy, ReplicaMessage } from "../../../machines/conflicts/replica-message.js";
import type { Replica } from "../../../machines/conflicts/replica.js";
import { compareClocks, type VectorClock } from "../../../machines/conflicts/vector-clock.js";
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { codeOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";

/** What one member tells another. */
export type ReplicaNews = { readonly message: ReplicaMessage } | { readonly legacy: ReplicaLegacy };

/** `replaced`: another process has the sender's path, and one of the members is to have its legacy. */
export type Reception = "taken" | "refused" | "replaced";

export interface ReplicaTellerPort {
  readonly clock: Clock;
  readonly replica: () => Replica;
  readonly peers: readonly string[];
  send(path: string, news: ReplicaNews, timeoutMs: number): Promise<Reception>;
  /** Something that time alone does not mend. */
  failed(code: string, error: unknown): void;
}

interface Peer {
  readonly path: string;
  /** What it was told, and took; null if it is to be told in any case. */
  told: VectorClock | null;
  isBusy: boolean;
  /** Ends a pause. */
  resume: () => void;
}

/** What does not end when the other one is there. */
const LASTING: ReadonlySet<string> = new Set([
  "FORBIDDEN",
  "HANDLER_FAILED",
  "CONTRACT_MISMATCH",
  "TOO_LARGE_FOR_HOP",
  "LOOP",
  "OUTSIDE_TREE",
]);

const CALL_MS = 5_000;
/** Whoever ends waits no longer for those who are not there, milliseconds. */
const FAREWELL_MS = 1_000;

export class ReplicaTeller {
  readonly #port: ReplicaTellerPort;
  readonly #peers: readonly Peer[];
  /** What this process knew when its legacy was last taken. */
  #inherited: VectorClock = {};
  #isOpen = true;

  constructor(port: ReplicaTellerPort) {
    this.#port = port;
    this.#peers = port.peers.map((path) => ({ path, told: null, isBusy: false, resume: () => {} }));
    this.changed();
  }

  /** What one turn has changed goes together. */
  changed(): void {
    for (const peer of this.#peers) {
      if (peer.isBusy || this.#isTold(peer)) continue;
      peer.isBusy = true;
      this.#port.clock.defer(() => void this.#follow(peer));
    }
  }

  /** Tells all others, whatever they were told (RT2). */
  tellAll(): void {
    for (const peer of this.#peers) this.#tellAnew(peer);
  }

  /** That one speaks, so it can be reached; `lacks` if it left out something, because it does not know what this one lacks. */
  heard(path: string, { lacks }: { readonly lacks: boolean }): void {
    const peer = this.#peers.find((each) => each.path === path);
    if (peer === undefined) return;
    if (lacks) this.#tellAnew(peer);
    else peer.resume();
  }

  /** Tells what was not told yet. Resolves to whether another member has all that was written here. */
  async close(): Promise<boolean> {
    this.#isOpen = false;
    for (const { resume } of this.#peers) resume();
    const replica = this.#port.replica();
    const hasAll = await Promise.all(this.#peers.map((peer) => this.#leave(peer)));
    return hasAll.includes(true) || (replica.hasMetAll && replica.isKnownToOthers);
  }

  async #leave(peer: Peer): Promise<boolean> {
    const isTold = this.#isTold(peer) || (await this.#tell(peer, FAREWELL_MS));
    // What waits for those who have not come is in no message.
    return isTold && (this.#port.replica().hasMetAll || this.#bequeath(peer, FAREWELL_MS));
  }

  #tellAnew(peer: Peer): void {
    peer.told = null;
    this.changed();
    peer.resume();
  }

  #isTold({ told }: Peer): boolean {
    return told !== null && compareClocks(told, this.#port.replica().clock) === "equal";
  }

  async #follow(peer: Peer): Promise<void> {
    let failures = 0;
    while (this.#isOpen && !this.#isTold(peer)) {
      if (await this.#tell(peer, CALL_MS)) continue; // RT1
      await this.#pause(peer, exponentialDelayMs(100, 10_000, failures++));
    }
    peer.isBusy = false;
  }

  async #tell(peer: Peer, timeoutMs: number): Promise<boolean> {
    const message = this.#port.replica().messageTo(peer.path);
    const reception = await this.#send(peer, { message }, timeoutMs);
    if (reception === "replaced") return this.#bequeath(peer, timeoutMs);
    if (reception === "taken") peer.told = message.clock;
    return reception === "taken";
  }

  async #bequeath(heir: Peer, timeoutMs: number): Promise<boolean> {
    const legacy = this.#port.replica().legacyFor(heir.path, this.#inherited);
    if ((await this.#send(heir, { legacy }, timeoutMs)) !== "taken") return false;
    this.#inherited = legacy.clock;
    for (const peer of this.#peers) peer.told = legacy.clock; // RT3
    return true;
  }

  async #send({ path }: Peer, news: ReplicaNews, timeoutMs: number): Promise<Reception> {
    try {
      return await this.#port.send(path, news, timeoutMs);
    } catch (error) {
      const code = codeOf(error);
      if (LASTING.has(code)) this.#port.failed(code, error);
      return "refused";
    }
  }

  #pause(peer: Peer, ms: number): Promise<void> {
    return new Promise((resolve) => {
      const { clock } = this.#port;
      const timer = clock.setTimeout(resolve, ms);
      peer.resume = () => {
        clock.clearTimeout(timer);
        resolve();
      };
    });
  }
}
