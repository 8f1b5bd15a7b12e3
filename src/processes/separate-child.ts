/**
 * A child in a thread or process of its own, as its starter sees it.
 *
 * SC1. `exited` resolves with the exit of the thread or process itself, never with what it said before.
 * SC2. A start that fails or is aborted has left nothing running when it rejects.
 */
import { inheritedLogger } from "../tree/supervision/inherited-settings.js";
import { givenLevelOf } from "../base/logging/resolve-logger.js";
import { FractalTreeError } from "../base/errors.js";
import { toError } from "../base/mishaps.js";
import { acceptEvidence, evidenceToPass, outdateBelow } from "../statechart/crash/evidence-store.js";
import { lendTransport, type MessagePort } from "../tree/transport/port-transport.js";
import { asFromChild, EXIT_DEPENDENCY_DOWN, type FromChild, type StartOrder, toChild } from "./child-channel.js";
import { codeOfStart, exitOfEnd } from "../tree/supervision/exit.js";
import { isWithinSingleton } from "../tree/supervision/running-singletons.js";
import type { InnerStartContext, ProcessInfo } from "../tree/supervision/spawned.js";
import type { ChildExit, StartedChild } from "../tree/supervision/starter.js";
import { sparedNow } from "../tree/supervision/supervisor-stop.js";
import { isOwn } from "../tree/transport/own-transports.js";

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
  readonly info: ProcessInfo | undefined;
  /** Stops a child that has not called `runChild` yet, as gently as its kind allows. */
  terminate(): void;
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
  context: InnerStartContext,
  given: SeparateStart,
): Promise<StartedChild> {
  const { transport, signal } = context;
  const order = orderOf(context, given);
  const endLoan = lendTransport(child, transport, context.clock);
  return new Promise((resolve, reject) => {
    let ended: ChildExit | null = null;
    let crash = { detail: "", reasonCode: "" };
    let crashStack = "";
    let refusal: Error | null = null;
    let isKilled = false;
    let isListening = false;
    let isStopping = false;
    const kill = (): void => {
      isKilled = true;
      child.kill();
    };
    const abort = (): void => {
      if (!isStopping) kill();
    };
    const exited = child.gone.then((raw) => {
      const { error } = raw;
      // SC1
      endLoan();
      unlisten();
      signal.removeEventListener("abort", abort);
      const verdict = exitOf(raw.detail === "" ? { ...raw, ...crash } : raw, ended, isKilled);
      reject(signal.aborted ? signal.reason : (refusal ?? toEarlyExit(given.program, raw, verdict, crashStack)));
      return error === undefined ? verdict : { ...verdict, error };
    });
    const release = (): void => {
      endLoan();
      child.release();
    };
    const stop = (timeoutMs: number): void => {
      isStopping = true;
      if (isListening) child.post(toChild("stop", timeoutMs, sparedNow()));
      else child.terminate();
    };
    const start = (): void => {
      isListening = true;
      // A script that has survived its SIGTERM must not build its node.
      if (isStopping) stop(0);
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
      followEvidence(context, message);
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
    context.spawned?.({ info: child.info, stop, kill });
    signal.addEventListener("abort", abort);
    if (signal.aborted) abort(); // SC2
  });
}

/** The supervisor has the evidence of the child's crashes while the child is down. */
function followEvidence({ transport, path }: InnerStartContext, message: FromChild): void {
  if (message[1] === "started") outdateBelow(transport, path);
  if (message[1] === "evidence") acceptEvidence(transport, path, message[2]);
}

function orderOf(context: InnerStartContext, { data, outlivesParent }: SeparateStart): StartOrder {
  const { path, id, generation, args, token, timeLimits = null } = context;
  const { namespace, tree, maxPayloadBytes, connected } = context.transport;
  const order = {
    namespace,
    tree,
    maxPayloadBytes,
    connected,
    isOwnTransport: isOwn(context.transport),
    path,
    id,
    generation,
    args,
    token,
    timeLimits,
    data,
    outlivesParent,
    evidence: evidenceToPass(path, context.transport),
  };
  return { ...order, isWithinSingleton: isWithinSingleton(path), logLevel: givenLevelOf(inheritedLogger(context)) };
}

function toEarlyExit(program: string, raw: RawExit, verdict: ChildExit, crashStack: string): Error {
  const code = codeOfStart(verdict.kind === "dependencyDown", verdict.code ?? "");
  const stack = raw.error === undefined ? crashStack : toError(raw.error).stack;
  const hint = raw.code === 0 ? "; the script must call runChild()" : "";
  return toFailure(code, `${program} ended before its node started: ${verdict.reason}${hint}`, stack);
}

/** Why there is no child, with the stack of where it was thrown if that is known. */
function toFailure(code: string, message: string, stack = "", details?: unknown): Error {
  const failure = code === "DEPENDENCY_DOWN" ? new FractalTreeError(code, message) : new Error(message);
  if (code !== "") Object.assign(failure, { code });
  if (details !== undefined) Object.assign(failure, { details });
  // The supervisor's own frames say nothing about the child.
  failure.stack = stack === "" ? String(failure) : stack;
  return failure;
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
