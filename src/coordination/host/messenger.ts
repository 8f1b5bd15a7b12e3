/**
 * Tells clients what became of what they wait for: by calls of the host to their nodes, each with what its client has not
 * confirmed, repeated until it does. Whoever cannot be reached, as the older process at a path, hears it with its next renewal.
 *
 * Pushes go with them, but only the latest are kept for whoever does not answer: their clients find out what is missing, and ask.
 */
import { sleep } from "../../base/async/sleep.js";
import type { Told } from "../../../machines/leases/lease-tables.js";
import { bytesOfData } from "../../../machines/state/plain-data.js";
import { codeOf } from "../../base/mishaps.js";
import type { Node } from "../../node-api/node.js";
import { onAbort } from "../../base/shared-listeners.js";
import { BoundedQueue } from "./bounded-queue.js";
import { clientContract, type Push } from "./host-contract.js";

export interface SizedPush extends Push {
  readonly bytes: number;
  /** Returns a small substitute for a push that does not fit into a message. */
  readonly shrink?: () => SizedPush;
}

/** Returns the notices with up to `bytesMax` of the values that the log leaves out. */
type Attach = (notices: readonly Told[], bytesMax: number) => readonly Told[];

interface Recipient {
  readonly lease: string;
  readonly path: string;
  notices: Told[];
  readonly pushes: BoundedQueue<SizedPush>;
  /** The most that the pushes of one call take, and the notices. Halved when a call exceeds a message. */
  bytesMax: number;
  /** What the client has last offered for attachments. */
  attachedBytesMax: number;
  isBusy: boolean;
  /** Aborts with its lease: a call that waits for a successor of its node would hold up the stop of the host. */
  readonly gone: AbortController;
}

const CALL = { timeoutMs: 5_000, idempotent: true, onOverload: "wait" } as const;
/** The messenger repeats its calls itself. One that waited for the node's retry would hold up the stop of the host. */
const ONCE = { retry: { maxAttempts: 1 } } as const;
/** The pause after a failed call, in milliseconds. The first calls of a new host fail until its clients have joined it. */
const PAUSE_MIN_MS = 20;
const PAUSE_MAX_MS = 500;

/** What the pushes in one call take together, and the notices. A larger one travels alone. */
const CALL_BYTES_MAX = 131_072;
const CALL_BYTES_MIN = 2_048;
/** The pushes that wait for one client. Beyond this, the oldest are dropped. */
const QUEUED_BYTES_MAX = 8_388_608;

/** Such pushes would fail again, and all notices with them. */
const UNSENDABLE: ReadonlySet<unknown> = new Set(["UNSUPPORTED_PAYLOAD", "PAYLOAD_TOO_LARGE", "TOO_LARGE_FOR_HOP"]);

export class Messenger {
  readonly #node: Node;
  readonly #isOpen: () => boolean;
  readonly #attach: Attach;
  readonly #recipients = new Map<string, Recipient>();

  /** `isOpen` tells whether the node is still the host. */
  constructor(node: Node, isOpen: () => boolean, attach: Attach) {
    this.#node = node;
    this.#isOpen = isOpen;
    this.#attach = attach;
  }

  /** Nobody can call a node whose path is not known. */
  add(lease: string, path: string | null): void {
    if (path === null || this.#recipients.has(lease)) return;
    const gone = new AbortController();
    // With one listener that stays, none is added to the signal and removed again for each call.
    onAbort(gone.signal, () => {});
    const pushes = new BoundedQueue<SizedPush>(QUEUED_BYTES_MAX);
    const limits = { bytesMax: CALL_BYTES_MAX, attachedBytesMax: 0 };
    this.#recipients.set(lease, { lease, path, notices: [], pushes, ...limits, isBusy: false, gone });
  }

  delete(lease: string): void {
    this.#recipients.get(lease)?.gone.abort();
    this.#recipients.delete(lease);
  }

  tell(lease: string, notice: Told): void {
    const recipient = this.#recipients.get(lease);
    if (recipient === undefined) return;
    recipient.notices.push(notice);
    if (!recipient.isBusy) void this.#deliver(recipient);
  }

  /** As `tell`, but it may get lost. */
  push(lease: string, push: SizedPush): void {
    const recipient = this.#recipients.get(lease);
    if (recipient === undefined) return;
    recipient.pushes.push(push);
    if (!recipient.isBusy) void this.#deliver(recipient);
  }

  /** The client has all up to this number. */
  confirmed(lease: string, number: number): void {
    const recipient = this.#recipients.get(lease);
    if (recipient === undefined || (recipient.notices[0]?.number ?? Infinity) > number) return;
    recipient.notices = recipient.notices.filter((notice) => notice.number > number);
  }

  allowAttachments(lease: string, bytesMax: number): void {
    const recipient = this.#recipients.get(lease);
    if (recipient !== undefined) recipient.attachedBytesMax = bytesMax;
  }

  async #deliver(recipient: Recipient): Promise<void> {
    recipient.isBusy = true;
    // What the same turn has decided goes together.
    await Promise.resolve();
    const { clock } = this.#node;
    let failingSinceMs: number | null = null;
    while (recipient.notices.length + recipient.pushes.size > 0 && this.#isAwaited(recipient)) {
      const isRepeated = failingSinceMs !== null;
      failingSinceMs ??= clock.now();
      if (await this.#tell(recipient, isRepeated)) failingSinceMs = null;
      else await sleep(clock, pauseAfter(clock.now() - failingSinceMs));
    }
    recipient.isBusy = false;
  }

  async #tell(recipient: Recipient, isRepeated: boolean): Promise<boolean> {
    const { lease, path } = recipient;
    const attachedBytesMax = isRepeated ? 0 : Math.min(recipient.attachedBytesMax, recipient.bytesMax); // AT1, AT2
    const notices = this.#attach(firstNotices(recipient.notices, recipient.bytesMax), attachedBytesMax);
    const sized = recipient.pushes.take(recipient.bytesMax);
    const pushes = sized.map(({ service, content }) => ({ service, content }));
    // An idempotent call to its own node would hold up that node's stop, waiting for a successor.
    const once = path === this.#node.path ? { idempotent: false } : ONCE;
    const options = { signal: recipient.gone.signal, ...CALL, ...once };
    const answer = await this.#node.call(path, clientContract.tell, { lease, notices, pushes }, options).catch(codeOf);
    if (answer === true) this.confirmed(lease, notices.at(-1)?.number ?? 0);
    else if (UNSENDABLE.has(answer)) return shrinkCall(recipient, sized);
    else recipient.pushes.putBack(sized);
    return answer === true;
  }

  #isAwaited(recipient: Recipient): boolean {
    return this.#isOpen() && this.#recipients.get(recipient.lease) === recipient;
  }
}

/** A quarter of the time for which calls have failed, so a client that is back waits only that much longer. */
function pauseAfter(failingMs: number): number {
  return Math.min(Math.max(PAUSE_MIN_MS, Math.round(failingMs / 4)), PAUSE_MAX_MS);
}

/** As many as fit into one message, one at least. */
export function firstNotices(notices: readonly Told[], bytesMax = CALL_BYTES_MAX): readonly Told[] {
  let bytes = 0;
  const isTooMany = (notice: Told): boolean => (bytes += bytesOfData(notice)) > bytesMax;
  const tooMany = notices.length < 2 ? -1 : notices.findIndex(isTooMany);
  return notices.slice(0, tooMany === -1 ? notices.length : Math.max(1, tooMany));
}

/** Makes the next call smaller than the one that could not be sent. Returns false if that is not possible. */
function shrinkCall(recipient: Recipient, pushes: readonly SizedPush[]): boolean {
  const [first] = pushes;
  if (pushes.length === 1 && first?.shrink !== undefined) {
    recipient.pushes.putBack([first.shrink()]);
    return true;
  }
  if (recipient.bytesMax <= CALL_BYTES_MIN) return false;
  recipient.bytesMax /= 2;
  recipient.pushes.putBack(pushes);
  return true;
}
