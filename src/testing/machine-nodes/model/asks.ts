/**
 * Imitates the asks of one machine of the model, and the replies that it owes (PLA4).
 *
 * An ask takes the lowest id that nothing in the state mentions. So a machine that asks again returns to a known state,
 * and an old `replyTo` still reaches no later ask.
 */
import type { AnyActor, AnyEventObject } from "xstate";
import { refusalTo, type Reply, replyToFor, addressOf } from "../../../tree/protocol/reply.js";
import { hasValidInput, inputOf, receiverOfAsk, snapshotAfter, timeoutOf } from "../ask-outcomes.js";
import { nameOf } from "../tested-machine.js";
import type { Calls } from "./calls.js";
import type { Draft, Member, OpenAsk } from "./state.js";
import type { Timers } from "./timers.js";

export interface AsksPort {
  readonly root: string;
  readonly draft: Draft;
  readonly calls: Calls;
  readonly commandTimeoutMs: number;
  newAskId(): string;
}

export class Asks {
  readonly #port: AsksPort;
  readonly #path: string;
  readonly #timers: Timers;
  readonly #deferred: (() => void)[];

  /** `deferred` has the effects of the machine's present step. */
  constructor(port: AsksPort, path: string, timers: Timers, deferred: (() => void)[]) {
    this.#port = port;
    this.#path = path;
    this.#timers = timers;
    this.#deferred = deferred;
  }

  get #member(): Member {
    return this.#port.draft.at(this.#path);
  }

  /** XState starts the invocations of a first step before its actions, and later ones in their turn. */
  adopt(actor: AnyActor): void {
    const { draft } = this.#port;
    if (!hasValidInput(actor)) draft.giveUp(`${this.#path}: the ask ${nameOf(actor)} has an invalid input`);
    const ask = { actor, askId: this.#port.newAskId() };
    draft.change(this.#path, { asks: [...this.#member.asks, ask] });
    const isFirstStep = this.#member.snapshot === null;
    if (isFirstStep) this.#setTimer(ask);
    actor.start = (): AnyActor => {
      if (!this.#member.asks.includes(ask)) return actor;
      if (!isFirstStep) this.#setTimer(ask);
      // As `afterEffects` does.
      this.#deferred.push(() => this.#deferred.push(() => this.#sendQuestion(ask)));
      return actor;
    };
  }

  of(actor: object | undefined): OpenAsk | undefined {
    return this.#member.asks.find((ask) => ask.actor === actor);
  }

  /** Call it when the ask ends in any way. */
  remove(ask: OpenAsk): void {
    this.#timers.cancel(ask.askId);
    this.#port.draft.change(this.#path, { asks: this.#member.asks.filter((each) => each !== ask) });
  }

  /** Returns the event that the machine gets when its ask has got this reply or timeout. */
  resultOf(ask: OpenAsk, event: AnyEventObject): AnyEventObject {
    const { status, output, error } = snapshotAfter(ask.actor, ask.askId, event);
    const actorId = ask.actor.id;
    if (status === "done") return { type: `xstate.done.actor.${actorId}`, output, actorId };
    return { type: `xstate.error.actor.${actorId}`, error, actorId };
  }

  owe(replyTo: string): void {
    this.#port.draft.change(this.#path, { owed: [...new Set([...this.#member.owed, replyTo])] });
  }

  /** Call it when the machine replies, or passes the question on. Returns whether it owed that reply. */
  settle(replyTo: unknown): boolean {
    const { owed } = this.#member;
    if (!owed.some((each) => each === replyTo)) return false;
    this.#port.draft.change(this.#path, { owed: owed.filter((each) => each !== replyTo) });
    return true;
  }

  refuse(refusal: Reply): void {
    if (this.settle(refusal.to)) this.#sendReply(refusal);
  }

  refuseAll(why: string): void {
    for (const replyTo of this.#member.owed) this.refuse(refusalTo(replyTo, "ASK_FAILED", why));
  }

  #sendReply(reply: Reply): void {
    const { calls } = this.#port;
    const asker = askerOf(reply);
    if (asker.includes("/")) calls.postToActor(this.#path, asker, reply, undefined);
    else calls.postToNode(this.#path, asker, reply);
  }

  #setTimer({ actor, askId }: OpenAsk): void {
    const { timeoutMs = this.#port.commandTimeoutMs } = inputOf(actor);
    this.#timers.set({ id: askId, target: actor, event: timeoutOf(actor, timeoutMs), delayMs: timeoutMs });
  }

  #sendQuestion({ actor, askId }: OpenAsk): void {
    const { calls, root } = this.#port;
    const path = this.#path;
    const isOfActor = this.#member.plan.actor !== undefined;
    // An actor borrows the tested node.
    const replyTo = isOfActor ? `${replyToFor(askId, { path: root })}:${path}` : replyToFor(askId, { path });
    const { event, create } = inputOf(actor);
    const receiver = this.#receiverOf(actor);
    if (receiver.includes("/")) calls.postToActor(path, receiver, { ...event, replyTo }, create);
    else calls.postToNode(path, receiver, { ...event, replyTo });
  }

  #receiverOf(actor: AnyActor): string {
    try {
      return receiverOfAsk(actor);
    } catch {
      return this.#port.draft.giveUp(`${this.#path}: the target of the ask ${nameOf(actor)} throws`);
    }
  }
}

/** The path of the member that has asked. */
export function askerOf({ to }: Reply): string {
  const { path, actor } = addressOf(to) ?? { path: "" };
  return actor === undefined ? path : `${actor.kind}/${actor.id}`;
}
