/** The deadline of one call to an actor kind, and the loop that repeats a call until then. */
import { Deadline, type WaitOptions } from "../../../base/async/deadline.js";
import { ActorError } from "../../../base/errors.js";
import { delay } from "../../../base/option-checks.js";
import { attemptInParts } from "./large-answers.js";
import type { HostOperation } from "../messages.js";
import { kindMeantBy } from "../../kind/declared-kinds.js";
import type { Router } from "./router.js";

/** How long a call without `timeoutMs` waits for the first host of a kind, in milliseconds. */
export const FIRST_HOST_MS = 3_000;

export interface WaitPurpose {
  readonly id: string | null;
  /** Null for no limit. */
  readonly defaultMs: number | null;
  readonly timedOut: (timeoutMs: number) => Error;
}

/** Starts a deadline that also ends with the node, and when the kind turns out to be unknown. @throws InvalidOptionError */
export function beginWait(router: Router, { timeoutMs, signal }: WaitOptions, purpose: WaitPurpose): Deadline {
  const limitMs = timeoutMs === undefined ? purpose.defaultMs : delay("timeoutMs", timeoutMs);
  const timedOut = (): Error => (router.isUnknown ? unknownKind(router, purpose.id) : purpose.timedOut(limitMs ?? 0));
  const options = { clock: router.clock, timeoutMs: limitMs, signal, timedOut };
  const isBrief = router.shards === 0 && timeoutMs === undefined;
  const deadline = isBrief ? new FirstHostDeadline(options, router, purpose.id) : new Deadline(options);
  deadline.follow(router.ended);
  return deadline;
}

class FirstHostDeadline extends Deadline {
  // The base class may call `close` before this class has its fields.
  declare private stopChecking?: () => void;

  constructor(options: ConstructorParameters<typeof Deadline>[0], router: Router, id: string | null) {
    super(options);
    const check = (): void => {
      if (router.isUnknown) this.end(unknownKind(router, id));
      else if (router.shards === 0) checkLater();
    };
    const checkLater = (): void => {
      const timer = router.clock.setTimeout(check, FIRST_HOST_MS);
      this.stopChecking = () => router.clock.clearTimeout(timer);
    };
    if (!this.isOver) checkLater();
  }

  override close(): void {
    super.close();
    this.stopChecking?.();
  }
}

export function unknownKind({ kind }: Router, id: string | null): ActorError {
  const reason =
    "no node of this tree hosts the kind; check its name, and list it in the option actors or call actors(node).host([kind], { state }); for a live kind, pass the kind instead of its name";
  const meant = kindMeantBy(kind);
  const hint = meant === undefined ? "" : `; did you mean ${meant}?`;
  return new ActorError({ code: "ACTOR_KIND_UNKNOWN", kind, id, reason: reason + hint });
}

/** Runs a read of a whole kind within the user's options, or the node's `commandTimeoutMs`. */
export async function withinWait<Value>(
  router: Router,
  options: WaitOptions,
  work: (signal: AbortSignal, untilMs: number) => Promise<Value>,
): Promise<Value> {
  const { kind, runtime } = router;
  const timedOut = (timeoutMs: number): Error => {
    const reason = `no answer within ${timeoutMs} ms: ${router.why()}`;
    return new ActorError({ code: "ACTOR_UNAVAILABLE", kind, id: null, reason });
  };
  const defaultMs = runtime.core.options.commandTimeoutMs;
  using deadline = beginWait(router, options, { id: null, defaultMs, timedOut });
  const untilMs = router.clock.now() + (options.timeoutMs ?? defaultMs);
  return await deadline.race(untilDiscovered(router, deadline.signal).then(() => work(deadline.signal, untilMs)));
}

export async function untilDiscovered(router: Router, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  while (router.shards === 0) {
    await router.discover();
    signal.throwIfAborted();
  }
}

/** Repeats a call that is safe to repeat until the shard's owner answers. @throws the signal's reason, a final error */
export async function untilAnswered<Value>(
  router: Router,
  shard: number,
  operation: HostOperation,
  input: object,
  signal: AbortSignal,
): Promise<Value> {
  for (;;) {
    signal.throwIfAborted();
    const attempt = await attemptInParts<Value>(router, shard, operation, input, { signal });
    if ("value" in attempt) {
      router.succeeded(shard);
      return attempt.value;
    }
    signal.throwIfAborted();
    await router.backOff(shard);
  }
}
