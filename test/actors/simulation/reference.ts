/** A plain XState actor that is given the history of a durable one. It knows which timers and invocations are pending. */
import { type AnyActorRef, type AnyMachineSnapshot, createActor } from "xstate";
import type { Journal } from "./journal.js";
import { type Applied, type Entry, nameOf, type RecorderInput } from "./events.js";
import { recorderMachine } from "./machine.js";

interface PendingTimer {
  readonly dueAtMs: number;
  readonly fire: () => void;
}

/** The entry that is being applied. Steps are synchronous, so all reference actors share one machine. */
let current: Entry = { type: "add", op: "", atMs: 0 };

const ignore = (): void => {};
const recorder = recorderMachine(
  {
    nowMs: () => current.atMs,
    applying: ignore,
    acted: ignore,
    work: () => new Promise(ignore),
    produce: ignore,
    isPlain: true,
  },
  1,
);

export class Reference {
  /** By the `op` that set them. */
  readonly timers = new Map<string, PendingTimer>();
  /** The promises whose result has counted. Plain XState was given only their event. */
  readonly #settled = new Set<string>();
  readonly #actor: AnyActorRef;
  readonly #journal: Journal;

  constructor(input: RecorderInput, journal: Journal) {
    const clock = {
      setTimeout: (fire: () => void, delayMs: number): string => {
        // A step's time is a whole millisecond, and the simulated clock has fractions.
        this.timers.set(current.op, { dueAtMs: Math.floor(current.atMs) + delayMs, fire });
        return current.op;
      },
      clearTimeout: (op: string): void => void this.timers.delete(op),
    };
    this.#journal = journal;
    this.#actor = createActor(recorder, { input, clock }).start();
  }

  get snapshot(): AnyMachineSnapshot {
    return this.#actor.getSnapshot() as AnyMachineSnapshot;
  }

  /** The machines that wait for a promise, by the `op` that started it. */
  get jobs(): ReadonlyMap<string, AnyActorRef> {
    const jobs = new Map<string, AnyActorRef>();
    for (const machine of [this.#actor, ...childrenOf(this.#actor)]) {
      const job = childrenOf(machine).find(({ id }) => id === "job");
      const op = (job?.getSnapshot() as { readonly input: Applied } | undefined)?.input.event.op;
      if (op !== undefined && !this.#settled.has(op)) jobs.set(op, machine);
    }
    return jobs;
  }

  apply(entry: Entry): void {
    const { atMs: _atMs, ...event } = (current = entry);
    if (entry.type === "alarm" || entry.type === "reminder" || entry.type === "progress") this.#fire(entry);
    else if (entry.type === "result" || entry.type === "report") this.#settle(entry);
    else this.#actor.send(event);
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
    const machine = this.jobs.get(entry.op);
    this.#settled.add(entry.op);
    if (machine !== undefined) machine.send({ type: "xstate.done.actor.job", output: { op: entry.op } });
    else this.#journal.violated("invocations", `${nameOf(entry)} counted after its state was left`);
  }
}

function childrenOf(actor: AnyActorRef): readonly AnyActorRef[] {
  const { status, children = {} } = actor.getSnapshot() as Partial<AnyMachineSnapshot>;
  return status === "active" ? Object.values<AnyActorRef>(children) : [];
}
