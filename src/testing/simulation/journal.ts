/** What happened in one run, and a digest of it: the same seed must give the same one. */
export interface HandlerRun {
  readonly id: string;
  /** Tells apart what users wanted done, whatever ids it was done under. */
  readonly value: number;
  readonly path: string;
  /** Which process ran it. */
  readonly process: number;
  readonly epoch: string;
  hasEnded: boolean;
}

/** What must hold at every step. */
export type Invariant =
  /**
   * Two processes at one path never share an epoch, and a process never changes its epoch. A parent never accepts an
   * older epoch after a newer one. A replacement starts only after its predecessor has ended. A process gives up its
   * path only to a newer one.
   */
  | "one-live-epoch"
  /**
   * A call is never completed by an epoch older than the one its caller knew. A process that was replaced while frozen
   * starts no handler, in any of its nodes. Shared documents never go back to an older version.
   */
  | "no-stale-effect"
  /**
   * Every call ends exactly once, by its deadline, with a true outcome: a `notStarted` call did not run, and a
   * `completed` call did.
   */
  | "one-outcome"
  /**
   * A live and reachable process that is replaced loses no call that it has started. In a recovered tree, a rolling
   * deploy loses no call at all, and the old process leaves gracefully.
   */
  | "handover"
  /**
   * A handler runs at most once for each call in each process. Unless the call is idempotent, it runs at most once at
   * each target. Checked at the end.
   */
  | "runs-once"
  /** No supervisor exceeds its restart limits, counting failed starts. */
  | "restart-budget"
  /** No owned child is alive after its supervisor has ended, and an ended node starts nothing. */
  | "nothing-outlives"
  /** A stopping node ends by its deadline, measured on its own clock. */
  | "shutdown-deadline"
  /**
   * Within 60 seconds after the last fault, the whole tree is `SYNCHRONIZED` and stays so. Every node answers at the
   * first attempt, and every child has the latest shared document.
   */
  | "heals"
  /** A command that requires a version of the shared document runs only on a node that has that version. */
  | "sync-before-run"
  /** A handler sees the real caller, however many nodes the call passed through. */
  | "true-caller"
  /**
   * A nested call is cancelled within one heartbeat of the outer call's deadline, unless a fault delays the message.
   */
  | "ends-with-caller"
  /** A live and connected node is not declared dead if it froze for no longer than the tolerated pause. */
  | "no-false-death"
  /** A node that resumes from a pause reads its pending messages before it judges any peer. */
  | "no-late-verdict"
  /** `one_for_all` and `rest_for_one` restart every affected sibling. */
  | "strategy"
  /** No timer or subscription is left after shutdown. */
  | "ends-clean"
  /** A recovered tree has no messages in flight, few timers, and heartbeats at their longest interval. */
  | "rests"
  /** No exception or promise rejection goes unhandled. */
  | "no-uncaught";

export interface Violation {
  readonly invariant: Invariant;
  readonly what: string;
  /** Virtual time, milliseconds. */
  readonly atMs: number;
}

export class Journal {
  /** What was violated. */
  readonly broken: Violation[] = [];
  /** Handlers started, by the value of their input. */
  readonly runs = new Map<number, HandlerRun[]>();
  readonly #now: () => number;
  /** Written out only if somebody reads them. */
  readonly #notes: { readonly atMs: number; readonly event: string }[] = [];

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Everything that happened, for a report of what broke. */
  get events(): readonly string[] {
    return this.#notes.map(({ atMs, event }) => `${atMs.toFixed(3)} ${event}`);
  }

  /** FNV-1a of all events. */
  get digest(): string {
    let digest = 0x811c9dc5;
    for (const event of this.events) {
      for (let i = 0; i < event.length; i++) digest = Math.imul(digest ^ event.charCodeAt(i), 0x01000193);
    }
    return (digest >>> 0).toString(16);
  }

  note(event: string): void {
    this.#notes.push({ atMs: this.#now(), event });
  }

  violated(invariant: Invariant, what: string): void {
    const atMs = this.#now();
    this.note(`BROKEN ${invariant}: ${what}`);
    this.broken.push({ invariant, what, atMs });
  }

  ran(run: HandlerRun): void {
    this.note(`run ${run.value} as ${run.id} at ${run.path}#${run.process}`);
    const runs = this.runs.get(run.value);
    if (runs === undefined) this.runs.set(run.value, [run]);
    else runs.push(run);
  }

  runsOf(value: number): readonly HandlerRun[] {
    return this.runs.get(value) ?? [];
  }
}
