/**
 * Gives every ask with the same idempotency key the first reply. `answer-entries.ts` has the stored form.
 *
 * An asker and the reply may come in either order, and on different hosts. So each is stored first, and the key's queues
 * are read after the commit: the later of the two sees both, and sends the reply. The host that has taken a question also
 * remembers its asker, so that the actor's own reply reaches it in order with the actor's other events.
 */
import { surface } from "../../../base/mishaps.js";
import { rememberLatest } from "../../../base/remember-latest.js";
import { addressOf, refusalTo, type Reply, unsendable } from "../../../tree/protocol/reply.js";
import { keyReusedBy } from "../checks.js";
import { readStorage, type ShardContext } from "../context.js";
import { sendAs } from "../messages/asks.js";
import { sizeProblem } from "../messages/messages.js";
import type { Change, QuestionEntry, QueuedAnswer, Step } from "../steps/steps.js";
import { type AnswerEntry, decodeEntry, encodeEntry, queueOf, repeatsQueueOf } from "./answer-entries.js";
import { AnswerExpiry } from "./answer-expiry.js";

const NO_REPLY =
  "its idempotency key is used, but no reply is stored for it; the event may have been applied, or a send has used the key";
const REMEMBERED_MAX = 10_000;

type NumberedEntry = AnswerEntry & { readonly sequence: number };

interface FirstAsker {
  readonly asker: string;
  hasRepeats: boolean;
}

export class KeptAnswers {
  readonly #context: ShardContext;
  readonly #add: (step: Step) => void;
  readonly #expiry: AnswerExpiry;
  readonly #inFlight = new Set<Promise<unknown>>();
  /** By the id of their ask, until a reply is stored. */
  readonly #firstAskers = new Map<string, FirstAsker>();

  constructor(context: ShardContext, add: (step: Step) => void) {
    this.#context = context;
    this.#add = add;
    this.#expiry = new AnswerExpiry(context, add);
  }

  firstAskerOf(replyTo: string): string | undefined {
    return this.#firstAskers.size === 0 ? undefined : this.#firstAskers.get(addressOf(replyTo)?.askId ?? "")?.asker;
  }

  /** Call it before the question's step, and `forget` if that step does not use the key. */
  expect({ askId, asker }: QuestionEntry): void {
    if (!this.#firstAskers.has(askId))
      rememberLatest(this.#firstAskers, askId, { asker, hasRepeats: false }, REMEMBERED_MAX);
  }

  forget({ askId }: QuestionEntry): void {
    this.#firstAskers.delete(askId);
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
  withReply(id: string, given: Required<Pick<AnswerEntry, "askId" | "reply">>): Change {
    const { askId } = given;
    const whole = queued(given);
    const problem = sizeProblem(whole.data, this.#context.bytesMax);
    const reply = problem === null ? given.reply : unsendable(given.reply, problem);
    const done = (): void => {
      this.#expiry.stored();
      const first = this.#firstAskers.get(askId);
      this.#firstAskers.delete(askId);
      if (first?.hasRepeats === false) this.send(id, [first.asker], reply);
      else void this.#track(this.#deliver(id, askId));
    };
    return { answer: problem === null ? whole : queued({ askId, reply }), done };
  }

  /** Answers a question whose key is used, now or when the reply comes. Resolves with false if the shard ends first. */
  repeat(id: string, question: QuestionEntry): Promise<boolean> {
    return this.#track(this.#repeat(id, question));
  }

  send(id: string, askers: readonly string[], reply: Reply): void {
    for (const to of new Set(askers)) sendAs(this.#context, { kind: this.#context.kind.name, id }, { ...reply, to });
  }

  /** Resolves when each stored reply has been sent on. Undefined if none waits. */
  whenDelivered(): Promise<unknown> | undefined {
    return this.#inFlight.size === 0 ? undefined : Promise.all(this.#inFlight);
  }

  stop(): void {
    this.#expiry.stop();
  }

  async #repeat(id: string, question: QuestionEntry): Promise<boolean> {
    const { asker } = question;
    const entries = await this.#read(queueOf(question.askId));
    if (entries === null) return false;
    // A key that has expired may have been used again.
    const first = entries.findLast(({ type }) => type !== undefined);
    if (first?.askId !== question.askId) this.forget(question);
    const reply = replyToRepeat(entries, first, question);
    if (reply !== undefined) {
      this.send(id, [asker], reply);
      return true;
    }
    const { askId } = first as AnswerEntry;
    const firstAsker = this.#firstAskers.get(askId);
    if (firstAsker !== undefined) firstAsker.hasRepeats = true;
    const answer = { queue: repeatsQueueOf(askId), data: encodeEntry({ askId, asker }) };
    if (!(await this.#commit({ answer }))) return false;
    this.#expiry.stored();
    const later = await this.#read(queueOf(askId));
    const meanwhile = firstReply(later ?? [], askId);
    if (meanwhile !== undefined) this.send(id, [asker], meanwhile);
    return later !== null;
  }

  async #deliver(id: string, askId: string): Promise<boolean> {
    const [entries, repeats] = await Promise.all([this.#read(queueOf(askId)), this.#read(repeatsQueueOf(askId))]);
    if (entries === null || repeats === null) return false;
    const last = entries.at(-1);
    // A reply to a forged or expired address must take no space.
    if (last !== undefined && entries.every(({ asker }) => asker === undefined))
      return await this.#commit({ trims: [{ box: "answers", queue: queueOf(askId), through: last.sequence }] });
    const reply = firstReply(entries, askId);
    const askers = [...entries, ...repeats]
      .filter((entry) => entry.askId === askId)
      .flatMap(({ asker }) => asker ?? []);
    if (reply !== undefined) this.send(id, askers, reply);
    return true;
  }

  async #read(queue: string): Promise<readonly NumberedEntry[] | null> {
    const query = { box: "answers", queue, limit: Infinity } as const;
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

/** Returns undefined while the first question waits for its reply. */
function replyToRepeat(
  entries: readonly AnswerEntry[],
  first: AnswerEntry | undefined,
  { asker, type }: QuestionEntry,
): Reply | undefined {
  if (first === undefined) return refusalTo(asker, "ASK_FAILED", NO_REPLY);
  if (first.type !== type) return refusalTo(asker, "ASK_FAILED", keyReusedBy(first.type as string));
  const reply = firstReply(entries, first.askId);
  if (!Array.isArray(reply?.refusal)) return reply;
  return refusalTo(asker, "ASK_FAILED", `the first ask with this idempotency key has failed: ${reply.refusal[1]}`);
}
