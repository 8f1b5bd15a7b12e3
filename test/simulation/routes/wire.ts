/** Observes the frames of a run, and adds two faults that the simulated network lacks: sporadic loss and late duplicates. */
import type { Transport } from "../../../src/index.js";
import { decodeFrame } from "../../../src/tree/protocol/codec.js";
import type { History } from "./history.js";

/** The header with a call's number in the history. */
export const CALL_HEADER = "call";

const DIRECT_SUBJECT = /^ft\.sim\.(to|from|members)\./;
/** Sporadic loss spares a process for this long after each lost frame, so that one retransmission repairs it. */
const LOSS_GAP_MS = 2_000;

export class Wire {
  /** Frames in direct sessions. */
  sessionFrames = 0;
  /** Frames and subscriptions on any subject of direct routes. */
  directUses = 0;
  /** The calls in direct sessions that open or carry streams. */
  directStreamCalls = 0;
  /** Decides whether to lose a frame of a direct session. */
  losesFrame: () => boolean = () => false;
  readonly #history: History;
  readonly #now: () => number;
  readonly #received = new Map<string, number>();
  readonly #repeats: (() => void)[] = [];

  constructor(history: History, now: () => number) {
    this.#history = history;
    this.#now = now;
  }

  receivedBy(name: string): number {
    return this.#received.get(name) ?? 0;
  }

  /** Delivers every frame of every direct session so far a second time, in the original order. */
  repeatAll(): void {
    for (const repeat of this.#repeats.splice(0)) repeat();
  }

  tap(name: string, transport: Transport): Transport {
    let lostAtMs = -Infinity;
    const publish: Transport["publish"] = (subject, payload, options) => {
      if (this.#observe(subject, payload)) {
        const copy = new Uint8Array(payload);
        this.#repeats.push(() => transport.publish(subject, copy));
        if (this.#now() - lostAtMs > LOSS_GAP_MS && this.losesFrame()) {
          lostAtMs = this.#now();
          return;
        }
      }
      transport.publish(subject, payload, options);
    };
    const subscribe: Transport["subscribe"] = (pattern, listener) => {
      if (DIRECT_SUBJECT.test(pattern)) this.directUses++;
      return transport.subscribe(pattern, (payload, subject) => {
        this.#received.set(name, this.receivedBy(name) + 1);
        listener(payload, subject);
      });
    };
    return Object.assign(Object.create(transport) as Transport, { publish, subscribe });
  }

  /** Returns whether the frame belongs to a direct session. */
  #observe(subject: string, payload: Uint8Array): boolean {
    const way = DIRECT_SUBJECT.exec(subject)?.[1];
    if (way === undefined) return false;
    this.directUses++;
    if (way === "members") return false;
    this.sessionFrames++;
    const decoded = way === "to" ? decodeFrame(payload, "down") : null;
    for (const message of decoded?.kind === "frame" ? decoded.frame.messages : []) {
      if (message.kind !== "command.run") continue;
      const n = message.meta?.[CALL_HEADER];
      if (n === undefined) this.directStreamCalls++;
      else this.#history.sentDirectly(Number(n));
    }
    return true;
  }
}
