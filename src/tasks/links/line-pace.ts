/**
 * Adapts a link to its line to head office: it gives each lease an upload window, and chooses the next lease's length.
 *
 * LPC1. A window cannot split one large value. So if a lease is lost while values cross a slow line, the next one is
 *       long enough for them. Only that one is, because head office needs as long to notice that the site is gone.
 */
import { onAbort } from "../../base/shared-listeners.js";
import { clientOf } from "../../coordination/client/client.js";
import type { UsedLease } from "../../coordination/client/used-lease.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Node } from "../../node-api/node.js";
import { NODE_DEFAULTS } from "../../tree/node/options/defaults.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import type { RemoteBoard } from "../client/task-board.js";
import { UploadWindow } from "./upload-window.js";

/** A lease is renewed after a third of its length, so this renews it as often as the node sends a heartbeat. */
const HEARTBEATS_IN_LEASE = 3;
/**
 * A call may take half a lease, and waits behind its own earlier attempts. Also, the session overestimates the line's
 * rate until the whole value has crossed.
 */
const CROSSINGS_IN_LEASE = 32;

export class LinePace {
  readonly #node: Node;
  readonly #board: RemoteBoard;
  /** 0 leaves the length to the root. */
  readonly #usualLeaseMs: number;
  readonly #windows = new WeakMap<UsedLease, UploadWindow>();

  /** `node` is the site's node in head office's tree. */
  constructor(node: Node, board: RemoteBoard) {
    const { maxMs } = (coreOf(node) as NodeCore).options.heartbeat;
    this.#node = node;
    this.#board = board;
    this.#usualLeaseMs = maxMs > NODE_DEFAULTS.heartbeat.maxMs ? HEARTBEATS_IN_LEASE * maxMs : 0;
    if (this.#usualLeaseMs > 0) clientOf(node).askForLease(this.#usualLeaseMs);
  }

  windowOf(lease: UsedLease): UploadWindow {
    const known = this.#windows.get(lease);
    if (known !== undefined) return known;
    const window = new UploadWindow(() => this.#bytesPerSecond);
    this.#windows.set(lease, window);
    onAbort(lease.signal, () => void this.#lengthenNextLease(lease, window.usedBytes));
    return window;
  }

  get #bytesPerSecond(): number {
    // A node whose transport was closed has no runtime.
    if (!coreOf(this.#node)?.owner) return Infinity;
    return runtimeOf(this.#node).uplink?.channel?.bytesPerSecond ?? Infinity;
  }

  async #lengthenNextLease(lost: UsedLease, bytesInFlight: number): Promise<void> {
    const crossingMs = (1_000 * bytesInFlight) / this.#bytesPerSecond;
    if (crossingMs < lost.leaseMs / 2) return;
    const client = clientOf(this.#node);
    client.askForLease(Math.ceil(CROSSINGS_IN_LEASE * crossingMs));
    // The link's directions report why no lease opens.
    await this.#board.line().catch(() => {});
    client.askForLease(this.#usualLeaseMs); // LPC1
  }
}
