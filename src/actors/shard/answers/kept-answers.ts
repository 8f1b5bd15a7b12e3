/**
 * Gives every ask with the same idempotency key the first reply. `answer-entries.ts` has the stored form.
 *
 * An asker and the reply may come in either order, and on different hosts. So each is stored first, and the key's queue
 * is read after the commit: the later of the two sees both, and sends the reply.
 */
import { surface } from "../../../base/mishaps.js";
import { refusalTo, type Reply } from "../../../tree/protocol/reply.js";
import { readStorage, type ShardContext } from "../context.js";
import { sendAs } from "../messages/asks.js";
import type { Change, QueuedAnswer, Step } from "../steps/steps.js";
import { type AnswerEntry, decodeEntry, encodeEntry, type QuestionEntry, queueOf } from "./answer-entries.js";
import { AnswerExpiry } from "./answer-expiry.js";

const KEY_REUSED = "its idempotency key was used by a call that was no ask with this event; give it a key of its own";

type NumberedEntry = AnswerEntry & { readonly sequence: number };

export class KeptAnswers {
  readonly #context: ShardContext;
  readonly #add: (step: Step) => void;
  readonly #expiry: AnswerExpiry;
  readonly #inFlight = new Set<Promise<unknown>>();

  constructor(context: ShardContext, add: (step: Step) => void) {
    this.#context = context;
    this.#add = add;
    this.#expiry = new AnswerExpiry(context, add);
  }

  /** Returns the change of the question's step, with its entry. */
  withQuestion(change: Change, question: QuestionEntry): Change {
    const done = (): void => {
      this.#expiry.stored();
      change.done?.();
    };
    return { ...change, answer: queued(question), done };
  }

  /** Returns the change that stores a reply to the actor `id`, and then sends it on. */
  withReply(id: string, entry: AnswerEntry): Change {
    const done = (): void => {
      this.#expiry.stored();
      void this.#track(this.#deliver(id, entry.askId));
    };
    return { answer: queued(entry), done };
  }

  /** Answers a question whose key is used, now or when the reply comes. Resolves with false if the shard ends first. */
  repeat(id: string, question: QuestionEntry): Promise<boolean> {
    return this.#track(this.#repeat(id, question));
  }

  /** Resolves when each stored reply has been sent on. Undefined if none waits. */
  whenDelivered(): Promise<unknown> | undefined {
    return this.#inFlight.size === 0 ? undefined : Promise.all(this.#inFlight);
  }

  stop(): void {
    this.#expiry.stop();
  }

  async #repeat(id: string, { askId: ownId, asker, type }: QuestionEntry): Promise<boolean> {
    const entries = await this.#read(ownId);
    if (entries === null) return false;
    // A key that has expired may have been used again.
    const askId = entries.findLast((entry) => entry.type === type)?.askId;
    if (askId === undefined) return this.#send(id, [asker], refusalTo(asker, "ASK_FAILED", KEY_REUSED));
    const reply = firstReply(entries, askId);
    if (reply !== undefined) return this.#send(id, [asker], reply);
    if (!(await this.#commit({ answer: queued({ askId, asker }) }))) return false;
    this.#expiry.stored();
    return await this.#deliver(id, askId);
  }

  async #deliver(id: string, askId: string): Promise<boolean> {
    const entries = await this.#read(askId);
    if (entries === null) return false;
    const last = entries.at(-1);
    // A reply to a forged or expired address must take no space.
    if (last !== undefined && entries.every(({ asker }) => asker === undefined))
      return await this.#commit({ trims: [{ box: "answers", queue: queueOf(askId), through: last.sequence }] });
    const reply = firstReply(entries, askId);
    const askers = entries.filter((entry) => entry.askId === askId).flatMap(({ asker }) => asker ?? []);
    return reply === undefined || this.#send(id, askers, reply);
  }

  #send(id: string, askers: readonly string[], reply: Reply): true {
    for (const to of new Set(askers)) sendAs(this.#context, { kind: this.#context.kind.name, id }, { ...reply, to });
    return true;
  }

  async #read(askId: string): Promise<readonly NumberedEntry[] | null> {
    const query = { box: "answers", queue: queueOf(askId), limit: Infinity } as const;
    const messages = await readStorage(this.#context, () => this.#context.store.messages(query));
    return messages && messages.map(({ sequence, data }) => ({ ...decodeEntry(data), sequence }));
  }

  #commit(change: Change): Promise<boolean> {
    return new Promise((resolve) =>
      this.#add({ owner: undefined, ...change, done: () => resolve(true), abandoned: () => resolve(false) }),
    );
  }

  #track(work: Promise<boolean>): Promise<boolean> {
    const failed = (thrown: unknown): boolean => {
      surface(thrown, `a stored answer of the actor kind ${this.#context.kind.name}`);
      return true;
    };
    const tracked = work.catch(failed).finally(() => this.#inFlight.delete(tracked));
    this.#inFlight.add(tracked);
    return tracked;
  }
}

function queued(entry: AnswerEntry): QueuedAnswer {
  return { queue: queueOf(entry.askId), data: encodeEntry(entry) };
}

function firstReply(entries: readonly AnswerEntry[], askId: string): Reply | undefined {
  return entries.find((entry) => entry.askId === askId && entry.reply !== undefined)?.reply;
}
