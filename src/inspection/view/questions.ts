/** The calls of a view. They are none of the user's: no node waits for them when it leaves, or logs that one was refused. */
import type { CallSink, Outcome } from "../../tree/calls/call.js";
import { CommandError } from "../../base/errors.js";
import { decodeOrNull } from "../../tree/protocol/payloads/payload.js";
import { randomId } from "../../base/time/clock.js";
import { inMicrotask } from "../../base/microtask.js";
import { prepareCall } from "../../tree/node/caller/prepared-call.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Destination } from "../../tree/node/routing/way.js";

export interface QuestionsPort {
  readonly core: NodeCore;
  readonly work: { wayTo(path: string, name: string): Destination };
}

interface Question<Answer> {
  readonly path: string;
  readonly name: string;
  readonly input?: unknown;
  readonly timeoutMs: number;
  readonly isAnswer: (value: unknown) => value is Answer;
}

/** After a question that failed, milliseconds. */
const PAUSE_MS = 1_000;

/** One question, or one pause, at a time: each ends the one before, whose callback is then never called. */
export class Questions {
  readonly #port: QuestionsPort;
  #undo: (() => void) | null = null;

  constructor(port: QuestionsPort) {
    this.#port = port;
  }

  /** `take` is never called before this returns. */
  ask<Answer>(question: Question<Answer>, take: (answer: Answer | CommandError) => void): void {
    const { core, work } = this.#port;
    const { path, name, input, timeoutMs } = question;
    this.stop();
    if (core.isOver) return;
    const { way, target } = work.wayTo(path, name);
    const id = randomId(core.options.random, 12);
    const undo = (): void => way.cancel(id, target, sink);
    const deliver = (outcome: Outcome): void => {
      if (this.#undo !== undo) return;
      this.#undo = null;
      take(answerIn(outcome, question, id));
    };
    const sink: CallSink = { progress: () => {}, settle: (outcome) => inMicrotask(() => deliver(outcome)) };
    this.#undo = undo;
    const content = prepareCall(core, "", name, input, { timeoutMs, idempotent: true }, null);
    way.submit({ id, target: "", content, sink }, target);
  }

  pause(goOn: () => void): void {
    this.stop();
    if (!this.#port.core.isOver) this.#undo = this.#port.core.wait(goOn, PAUSE_MS);
  }

  stop(): void {
    const undo = this.#undo;
    this.#undo = null;
    undo?.();
  }
}

function answerIn<Answer>(outcome: Outcome, question: Question<Answer>, commandId: string): Answer | CommandError {
  const { status, code, message } = outcome;
  const call = { path: question.path, name: question.name, commandId };
  if (status !== "completed") return new CommandError({ ...call, status, code: code || "HANDLER_FAILED", message });
  const value = decodeOrNull(outcome.output);
  if (question.isAnswer(value)) return value;
  return new CommandError({ ...call, status: "failed", code: "INVALID_RESULT", message: "its answer is garbled" });
}
