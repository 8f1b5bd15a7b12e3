/**
 * A child in a thread or process of its own, as its starter sees it.
 *
 * SC1. `exited` resolves with the exit of the thread or process itself, never with what it said before.
 * SC2. A start that fails or is aborted has left nothing running when it rejects.
 */
import { FractalTreeError } from "../../base/errors.js";
import { toError } from "../../base/mishaps.js";
import { lendTransport, type MessagePort } from "../transport/port-transport.js";
import { asFromChild, EXIT_DEPENDENCY_DOWN, toChild } from "./child-channel.js";
import { codeOfStart, exitOfEnd } from "./exit.js";
import type { ChildExit, StartContext, StartedChild } from "./starter.js";

/** How a thread or process ended. */
export interface RawExit {
  readonly code: number | null;
  /** What else is known of it: a signal, an error's message; empty for nothing. */
  readonly detail: string;
  /** Of what was thrown in it, or the signal; empty for its exit code. */
  readonly reasonCode: string;
  /** What was thrown in it and caught by nobody, if that is known. */
  readonly error?: unknown;
}

/** A thread or process that was just created. */
export interface SeparateChild extends MessagePort {
  /** Resolves when it is gone, or could not be created; never rejects. */
  readonly gone: Promise<RawExit>;
  kill(): void;
  /** Lets it go on without us. */
  release(): void;
}

export interface SeparateStart {
  /** The path of the child's script, for error messages. */
  readonly program: string;
  readonly data: unknown;
  readonly outlivesParent: boolean;
}

/** Resolves once the child's node has started. Rejects with what kept it from that. */
export function startSeparate(
  child: SeparateChild,
  context: StartContext,
  { program, data, outlivesParent }: SeparateStart,
): Promise<StartedChild> {
  const { path, id, generation, args, transport, signal } = context;
  const { namespace, tree, maxPayloadBytes, connected } = transport;
  const names = { namespace, tree, maxPayloadBytes, connected };
  const order = { ...names, path, id, generation, args, data, outlivesParent };
  const endLoan = lendTransport(child, transport);
  return new Promise((resolve, reject) => {
    let ended: ChildExit | null = null;
    let crash = { detail: "", reasonCode: "" };
    let crashStack = "";
    let refusal: Error | null = null;
    let isKilled = false;
    const kill = (): void => {
      isKilled = true;
      child.kill();
    };
    const exited = child.gone.then((raw) => {
      const { error } = raw;
      // SC1
      endLoan();
      unlisten();
      signal.removeEventListener("abort", kill);
      const verdict = exitOf(raw.detail === "" ? { ...raw, ...crash } : raw, ended, isKilled);
      const failureCode = codeOfStart(verdict.kind === "dependencyDown", verdict.code ?? "");
      const stack = error === undefined ? crashStack : toError(error).stack;
      const hint = raw.code === 0 ? "; the script must call runChild()" : "";
      const message = `${program} ended before its node started: ${verdict.reason}${hint}`;
      reject(signal.aborted ? signal.reason : (refusal ?? toFailure(failureCode, message, stack)));
      return error === undefined ? verdict : { ...verdict, error };
    });
    const release = (): void => {
      endLoan();
      child.release();
    };
    const stop = (timeoutMs: number): void => child.post(toChild("stop", timeoutMs));
    const start = (): void => {
      try {
        child.post(toChild("start", order));
      } catch (error) {
        // Its arguments cannot be cloned.
        refusal = error as Error;
        kill();
      }
    };
    const unlisten = child.listen((received) => {
      const message = asFromChild(received);
      if (message === null) return;
      if (message[1] === "booted") context.booted(message[2]);
      else if (message[1] === "hello") start();
      else if (message[1] === "started") resolve({ exited, stop, kill, release });
      else if (message[1] === "refused") refusal = toFailure(message[2], message[3], message[4], message[5]);
      else if (message[1] === "ended") ended = exitOfEnd(message[2], message[3]);
      else if (message[1] === "crashed") {
        crash = { detail: message[2], reasonCode: message[3] };
        crashStack = message[4] ?? crashStack;
      }
    });
    signal.addEventListener("abort", kill);
    if (signal.aborted) kill(); // SC2
  });
}

/** Why there is no child, with the stack of where it was thrown if that is known. */
function toFailure(code: string, message: string, stack = "", details?: unknown): Error {
  const failure = code === "DEPENDENCY_DOWN" ? new FractalTreeError(code, message) : new Error(message);
  if (code !== "") Object.assign(failure, { code });
  if (details !== undefined) Object.assign(failure, { details });
  return stack === "" ? failure : Object.assign(failure, { stack });
}

/** What was reported counts if the exit does not contradict it: a child that says that it has finished and then crashes has crashed. */
function exitOf({ code, detail, reasonCode }: RawExit, reported: ChildExit | null, isKilled: boolean): ChildExit {
  const isClean = code === 0 || isKilled;
  if (reported !== null && (isClean || reported.kind === "failed" || reported.kind === "dependencyDown"))
    return reported;
  if (code === 0) return { kind: "normal", reason: "exit code 0" };
  const reason = [code === null ? "" : `exit code ${code}`, detail].filter((part) => part !== "").join(": ");
  const kind = code === EXIT_DEPENDENCY_DOWN ? "dependencyDown" : "failed";
  return { kind, reason, code: reasonCode === "" && code !== null ? String(code) : reasonCode };
}
