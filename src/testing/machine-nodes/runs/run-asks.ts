/**
 * The asks of one run, and their names in paths and in the keys of positions.
 *
 * Each ask has a new id, which a `replyTo` carries into events and contexts. With those ids, a machine that asks again would
 * never return to a known position. What matters is only which ask waits for a reply: an ask is _open_ while it waits, and
 * all that have ended are alike.
 */
import type { AnyActor, AnyEventObject } from "xstate";
import { propertyOf, textOf } from "../../../base/mishaps.js";
import { addressOf, isReply, type Reply, replyToOf } from "../../../tree/protocol/reply.js";
import type { AskSnapshot } from "../../../statechart/ask-snapshot.js";
import { canonical } from "../../actors/canonical.js";
import { describeEvent } from "../../actors/steps.js";
import { inputOf, timeoutOf } from "../ask-outcomes.js";
import { nameOf, type TestedMachine } from "../tested-machine.js";

/** The beginning of a `replyTo` in a generated test, which counts its asks. */
export const COUNTED_ID: RegExp = /\bask:(\d+):/g;

interface Ask {
  readonly actor: AnyActor;
  readonly machine: TestedMachine;
  /** The type of its question. A node forgets the input of an actor that has ended. */
  readonly type: string;
}

export class RunAsks {
  readonly #byId = new Map<string, Ask>();
  /** XState announces an actor before that has its snapshot, and so its id. */
  #unread: Ask[] = [];
  #open: readonly Ask[] = [];

  watch(machine: TestedMachine): void {
    machine.onAsk = (actor) => {
      const type = textOf(propertyOf(propertyOf(inputOf(actor), "event"), "type"));
      this.#unread.push({ actor, machine, type });
    };
  }

  /** Oldest first. */
  openOf(machine: TestedMachine): readonly AnyActor[] {
    this.#read();
    this.#open = this.#open.filter(isOpen);
    return this.#open.filter((ask) => ask.machine === machine).map(({ actor }) => actor);
  }

  /** Replaces each ask's id in the text with a name that does not depend on earlier asks. */
  withoutIds(text: string): string {
    if (this.#byId.size + this.#unread.length === 0) return text;
    return text.replaceAll(COUNTED_ID, (_, id: string) => `ask:${this.#nameOf(id)}:`);
  }

  /** The type of the question whose timer has this event. Undefined for any other timer. */
  questionOfTimer(machine: TestedMachine, timerType: string): string | undefined {
    const ask = this.openOf(machine).find((actor) => timeoutOf(actor, 0).type === timerType);
    return ask && inputOf(ask).event.type;
  }

  /** The event as a path shows it. */
  describe(event: AnyEventObject): string {
    if (isReply(event)) return this.withoutIds(this.#describeReply(event));
    const replyTo = replyToOf(event);
    if (replyTo === undefined) return this.withoutIds(describeEvent(event));
    const { replyTo: _replyTo, ...question } = event;
    return `${this.#articleFor(replyTo)} question ${this.withoutIds(describeEvent(question))}`;
  }

  /** The same without the event's data. */
  typeOf(event: AnyEventObject): string {
    if (!isReply(event)) return event.type;
    return `${event.refusal?.[0] ?? "answer"} for ${this.#questionAt(event.to)}`;
  }

  /** Whether the event is a reply for which no ask waits any more. */
  isLateReply(event: AnyEventObject): boolean {
    return isReply(event) && this.#hasEnded(event.to);
  }

  #describeReply({ to, answer, refusal }: Reply): string {
    const question = `${this.#articleFor(to)} question ${this.#questionAt(to)}`;
    if (refusal !== undefined) return `${refusal[0]} for ${question}`;
    return answer === undefined ? `the answer to ${question}` : `the answer ${canonical(answer)} to ${question}`;
  }

  #articleFor(replyTo: string): string {
    return this.#hasEnded(replyTo) ? "the abandoned" : "the";
  }

  #hasEnded(replyTo: string): boolean {
    const ask = this.#withId(addressOf(replyTo)?.askId);
    return ask !== undefined && !isOpen(ask);
  }

  #questionAt(replyTo: string): string {
    const ask = this.#withId(addressOf(replyTo)?.askId);
    return ask === undefined ? "of a caller" : ask.type;
  }

  /** The rest of a `replyTo` names the machine. */
  #nameOf(id: string): string {
    const ask = this.#withId(id);
    if (ask === undefined || !isOpen(ask)) return "ended";
    const name = nameOf(ask.actor);
    const alike = this.openOf(ask.machine).filter((actor) => nameOf(actor) === name);
    return `${name}#${alike.indexOf(ask.actor) + 1}`;
  }

  #withId(id: string | undefined): Ask | undefined {
    this.#read();
    return this.#byId.get(id ?? "");
  }

  #read(): void {
    if (this.#unread.length === 0) return;
    for (const ask of this.#unread) this.#byId.set(snapshotOf(ask).askId, ask);
    this.#open = [...this.#open, ...this.#unread];
    this.#unread = [];
  }
}

function snapshotOf({ actor }: Ask): AskSnapshot {
  return actor.getSnapshot() as AskSnapshot;
}

/** An ask that its own step has left again never starts, and keeps its status. So its timer decides. */
function isOpen(ask: Ask): boolean {
  const { type } = timeoutOf(ask.actor, 0);
  const { view, timers } = ask.machine;
  const isActive = view?.status === "active" && snapshotOf(ask).status === "active";
  return isActive && timers.some(({ event }) => event === type);
}
