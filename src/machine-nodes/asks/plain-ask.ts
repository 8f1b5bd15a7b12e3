/** An ask from plain code. The question travels as the handle's `send` does, and the reply comes as a post. */
import { Deadline, type WaitOptions } from "../../base/async/deadline.js";
import { InvalidOptionError, MachineError } from "../../base/errors.js";
import { textOf } from "../../base/mishaps.js";
import { delay } from "../../base/option-checks.js";
import { askTimedOut, errorIn, refusalTo, type Reply, replyToFor } from "../../tree/protocol/reply.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { addServiceToCore } from "../../tree/node/core/services.js";
import { openAsksOf } from "../../events/open-asks.js";
import { isOnlyOfView } from "../events/sending.js";
import { newAskId } from "./ask-ids.js";
import { redactSecrets } from "../../base/secrets.js";
import { asLongWait } from "../../base/user-context.js";
import type { Sender } from "../../statechart/steps/step-marks.js";

/** Delivers the question. The signal aborts if the ask ends without a reply. */
type SendQuestion = (question: object, signal: AbortSignal) => Promise<unknown>;

interface PlainAsk extends WaitOptions {
  /** The node's path, or the actor's `kind/id`. */
  readonly receiver: string;
  readonly event: unknown;
}

/** Resolves with the answer. @throws MachineError, InvalidOptionError, the signal's reason */
export async function askFrom(core: NodeCore, ask: PlainAsk, send: SendQuestion): Promise<unknown> {
  const { receiver, signal } = ask;
  const timeoutMs = delay("timeoutMs", ask.timeoutMs ?? core.options.commandTimeoutMs);
  const untilMs = core.now() + timeoutMs;
  const timedOut = (): Error => askTimedOut(receiver, ask.event, timeoutMs);
  using deadline = new Deadline({ clock: core.options.clock, timeoutMs, signal, timedOut });
  if (deadline.isOver) deadline.signal.throwIfAborted();
  const askId = newAskId(core);
  const asks = openAsksOf(core);
  asks.expect(askId, { receiver, untilMs });
  const arrived = new Promise<Reply>((resolve) => {
    asks.takers.set(askId, (reply, { sender }) =>
      resolve(receiver === core.path ? ofOwnMachine(core, reply, sender) : reply),
    );
  });
  const replied = deadline.race(arrived);
  const forget = followNode(core, replied, () => deadline.end(askerEnded(core, receiver)));
  const fail = (cause: unknown): void => {
    if (isOnlyOfView(cause)) return;
    if (cause instanceof InvalidOptionError) return deadline.end(cause);
    const isLate = core.now() >= untilMs;
    deadline.end(isLate ? askTimedOut(receiver, ask.event, timeoutMs, { cause }) : undelivered(receiver, cause));
  };
  try {
    send({ ...(ask.event as object), replyTo: replyToFor(askId, core) }, deadline.signal).catch(fail);
    const reply = await asLongWait(replied);
    const error = errorIn(reply, receiver);
    if (error !== null) throw error;
    return reply.answer;
  } finally {
    asks.end(askId);
    forget();
  }
}

/** A machine to which the node's own has passed the question cannot tell that one from the asker, who has the same path. */
function ofOwnMachine({ path }: NodeCore, reply: Reply, sender: Sender | null): Reply {
  if (reply.refusal?.[0] !== "ASK_IGNORED" || sender?.name === path) return reply;
  return refusalTo(reply.to, "ASK_FAILED", "it has passed the event on to a machine that has ignored it");
}

/** A stop waits for the ask as it does for a call. Returns the function that ends this. */
function followNode(core: NodeCore, replied: Promise<unknown>, end: () => void): () => void {
  const drain = (): Promise<void> => replied.then(ignore, ignore);
  const forgetService = addServiceToCore(core, { drain, endingCalls: end });
  const forgetEnd = core.emitter.on("node.ended", end);
  return () => {
    forgetService();
    forgetEnd();
  };
}

function undelivered(receiver: string, cause: unknown): MachineError {
  const problem = redactSecrets(textOf(cause)).replace(`the machine at ${receiver}: `, "");
  return new MachineError("ASK_FAILED", receiver, problem, { cause });
}

function askerEnded({ path }: NodeCore, receiver: string): MachineError {
  return new MachineError("ASK_FAILED", receiver, `${path} has ended before the reply came`);
}

function ignore(): void {}
