/** An ask from plain code. The question travels as the handle's `send` does, and the reply comes as a post. */
import { Deadline } from "../../base/async/deadline.js";
import { InvalidOptionError, MachineError } from "../../base/errors.js";
import { textOf } from "../../base/mishaps.js";
import { delay } from "../../base/option-checks.js";
import { askTimedOut, errorIn, questionOf, refusalTo, type Reply, replyToFor } from "../../tree/protocol/reply.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { openAsksOf } from "../../events/open-asks.js";
import { isOnlyOfView } from "../events/sending.js";
import { newAskId } from "./ask-ids.js";
import { waitingAsksOf } from "./waiting-asks.js";
import { redactSecrets } from "../../base/secrets.js";
import { asLongWait } from "../../base/user-context.js";
import type { Sender } from "../../statechart/steps/step-marks.js";

/** Delivers the question. The deadline ends if the ask ends without a reply. */
export type SendQuestion = (question: object, deadline: Deadline) => Promise<unknown>;

interface PlainAsk {
  /** The node's path, or the actor's `kind/id`. */
  readonly receiver: string;
  readonly event: unknown;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Resolves with the answer. @throws MachineError, InvalidOptionError, the signal's reason */
export async function askFrom(core: NodeCore, ask: PlainAsk, send: SendQuestion): Promise<unknown> {
  const { receiver, signal } = ask;
  const timeoutMs = delay("timeoutMs", ask.timeoutMs ?? core.options.commandTimeoutMs);
  const untilMs = core.now() + timeoutMs;
  const timedOut = (): Error => askTimedOut(receiver, ask.event, timeoutMs);
  const deadline = new Deadline({ clock: core.options.clock, timeoutMs, signal, timedOut });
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
  const forget = waitingAsksOf(core).add(replied, () => deadline.end(askerEnded(core, receiver)));
  const fail = (cause: unknown): void => {
    if (isOnlyOfView(cause)) return;
    if (cause instanceof InvalidOptionError) return deadline.end(cause);
    const isLate = core.now() >= untilMs;
    deadline.end(isLate ? askTimedOut(receiver, ask.event, timeoutMs, { cause }) : undelivered(receiver, cause));
  };
  try {
    send(questionOf(ask.event as object, replyToFor(askId, core)), deadline).catch(fail);
    const reply = await asLongWait(replied);
    const error = errorIn(reply, receiver);
    if (error !== null) throw error;
    return reply.answer;
  } finally {
    asks.end(askId);
    forget();
    deadline.close();
  }
}

/** A machine to which the node's own has passed the question cannot tell that one from the asker, who has the same path. */
function ofOwnMachine({ path }: NodeCore, reply: Reply, sender: Sender | null): Reply {
  if (reply.refusal?.[0] !== "ASK_IGNORED" || sender?.name === path) return reply;
  return refusalTo(reply.to, "ASK_FAILED", "it has passed the event on to a machine that has ignored it");
}

function undelivered(receiver: string, cause: unknown): MachineError {
  const problem = redactSecrets(textOf(cause)).replace(`the machine at ${receiver}: `, "");
  return new MachineError("ASK_FAILED", receiver, problem, { cause });
}

function askerEnded({ path }: NodeCore, receiver: string): MachineError {
  return new MachineError("ASK_FAILED", receiver, `${path} has ended before the reply came`);
}
