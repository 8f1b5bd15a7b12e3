/** A plain XState actor that is given the history of a durable one. It knows which timers and invocations are pending. */
import { type AnyActorRef, type AnyMachineSnapshot, createActor } from "xstate";
import type { Journal } from "./journal.js";
import { type Entry, nameOf, recorderMachine } from "./machine.js";

interface PendingTimer {
  readonly dueAtMs: number;
  readonly fire: () => void;
}

/** The entry that is being applied. Steps are synchronous, so all reference actors share one machine. */
let current: Entry = { type: "add", op: "", atMs: 0 };

const ignore = (): void => {};
const machine = recorderMachine(
  { nowMs: () => current.atMs, applying: ignore, acted: ignore, work: () => new Promise(ignore), send: ignore },
  1,
);

export class Reference {
  /** By the `op` that set them. */
  readonly timers = new Map<string, PendingTimer>();
  /** The `op` of the active invocation. */
  job: string | null = null;
  readonly #actor: AnyActorRef;
  readonly #journal: Journal;

  constructor(id: string, journal: Journal) {
    const clock = {
      setTimeout: (fire: () => void, delayMs: number): string => {
        this.timers.set(current.op, { dueAtMs: current.atMs + delayMs, fire });
        return current.op;
      },
      clearTimeout: (op: string): void => void this.timers.delete(op),
    };
    this.#journal = journal;
    this.#actor = createActor(machine, { input: id, clock }).start();
  }

  get snapshot(): AnyMachineSnapshot {
    return this.#actor.getSnapshot() as AnyMachineSnapshot;
  }

  apply(entry: Entry): void {
    const { atMs: _atMs, ...event } = (current = entry);
    if (entry.type === "alarm" || entry.type === "reminder") this.#fire(entry);
    else if (entry.type === "result") this.#settle(entry);
    else this.#actor.send(event);
    if (entry.type === "work") this.job = entry.op;
    if (!this.snapshot.matches({ open: { job: "busy" } })) this.job = null;
  }

  #fire(entry: Entry): void {
    const timer = this.timers.get(entry.op);
    if (timer === undefined) return this.#journal.violated("timers", `${nameOf(entry)} fired, and was not pending`);
    const earlyMs = timer.dueAtMs - entry.atMs;
    if (earlyMs > 0) this.#journal.violated("timers", `${nameOf(entry)} fired ${earlyMs} ms early`);
    this.timers.delete(entry.op);
    timer.fire();
  }

  #settle(entry: Entry): void {
    if (entry.op !== this.job)
      this.#journal.violated("invocations", `${nameOf(entry)} counted after its state was left`);
    this.#actor.send({ type: "xstate.done.actor.job", output: entry.op });
  }
}
