/** Records the notes that machines send and receive, and judges their delivery. */
import type { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { History } from "../fleet/history.js";
import type { Note } from "./machine.js";
import type { Plan } from "./plan.js";
import type { MachineRule } from "./rules.js";
import { isRunning, type Run, type Runs } from "./runs.js";

/** What the slowest network may add to the wait of a note, over all hops. */
const TRAVEL_MS = 3_000;

export interface SentNote {
  readonly note: Note;
  readonly name: string;
  readonly sender: Run;
  /** What ran at the target's path when the note was sent. */
  readonly addressee: Run | undefined;
  readonly sentAtMs: number;
  receiver: Run | null;
}

export class Notes {
  /** In the order of sending. */
  readonly all: SentNote[] = [];
  readonly #history: History<MachineRule>;
  readonly #clock: SimulatedClock;
  readonly #runs: Runs;
  readonly #byKey = new Map<string, SentNote>();
  /** The number of the last note that has arrived, by sender and target. */
  readonly #lastSeq = new Map<string, number>();

  constructor(history: History<MachineRule>, clock: SimulatedClock, runs: Runs) {
    this.#history = history;
    this.#clock = clock;
    this.#runs = runs;
  }

  sent(note: Note): void {
    const sender = this.#runs.get(note.from);
    const name = `${note.kind} note ${note.seq} of ${sender.name} for ${note.to}`;
    const addressee = this.#runs.runningAt(note.to);
    const sent = { note, name, sender, addressee, sentAtMs: this.#clock.now(), receiver: null };
    this.all.push(sent);
    this.#byKey.set(`${note.from} ${note.seq}`, sent);
  }

  /** `waitMaxMs` is how long a note may wait for its target. */
  received(receiver: Run, { from, seq, to }: Note, waitMaxMs: (sentAtMs: number) => number): void {
    const history = this.#history;
    const sent = this.#byKey.get(`${from} ${seq}`);
    if (sent === undefined) return history.breaks("at-most-once", `${receiver.name} got a note that was never sent`);
    const { name, sentAtMs } = sent;
    const lastSeq = this.#lastSeq.get(`${from} ${to}`) ?? -1;
    const tookMs = this.#clock.now() - sentAtMs;
    if (receiver.path !== to) history.breaks("at-most-once", `${name} reached ${receiver.name}`);
    if (sent.receiver !== null) history.breaks("at-most-once", `${name} arrived twice`);
    if (seq < lastSeq) history.breaks("in-order", `${name} arrived after note ${lastSeq}`);
    if (tookMs > waitMaxMs(sentAtMs) + TRAVEL_MS) history.breaks("bounded-wait", `${name} arrived after ${tookMs} ms`);
    sent.receiver = receiver;
    this.#lastSeq.set(`${from} ${to}`, seq);
  }

  /** Call it once the tree has settled on `plan`, if there has been no fault since `sinceMs`. */
  judgeCalmTime(sinceMs: number, plan: Plan): void {
    for (const sent of this.all) {
      const { note, name, sentAtMs, receiver } = sent;
      if (sentAtMs < sinceMs || !this.#isOwed(sent, plan)) continue;
      if (receiver === null) this.#history.breaks("no-loss", `${name}, sent at ${sentAtMs.toFixed(1)}, never arrived`);
      else if (note.kind === "greeting" && receiver.version !== note.version)
        this.#history.breaks("no-loss", `${name} was for version ${note.version}, but reached ${receiver.name}`);
    }
  }

  /** A note may be lost if its sender or its target has been stopped since. */
  #isOwed({ note, sender, addressee }: SentNote, plan: Plan): boolean {
    const hasAddressee = addressee !== undefined && isRunning(addressee);
    if (note.kind === "farewell") return hasAddressee && plan[sender.path] === sender.version;
    if (note.kind === "requested") return hasAddressee && isRunning(sender);
    return this.#runs.runningAt(note.to)?.version === note.version && isRunning(sender);
  }
}
