/** `testApp`: the replica of `startApp` in memory, on a clock whose date the test moves. */
import type { App } from "../../app/api.js";
import type { AppOptions } from "../../app/options.js";
import type { CommonAppOptions } from "../../app/common-options.js";
import { startReplica } from "../../app/start-app.js";
import { openStorage } from "../../app/storage.js";
import { InvalidOptionError, NodeEndedError, WrongStateError } from "../../base/errors.js";
import { duration, instant, record } from "../../base/option-checks.js";
import { actorsWithPosts } from "./memory-posts.js";
import { passUntil } from "./pass.js";
import { TestClock } from "./test-clock.js";

/** The options of `startApp`. Those that concern the storage or other replicas are ignored. */
export interface TestAppOptions<Inputs = Record<string, unknown>> extends Omit<
  CommonAppOptions<Inputs>,
  "storage" | "clock" | "shutdownTimeoutMs"
> {
  /** The first date: a `Date`, milliseconds since 1970, or ISO text such as `"2027-01-17T10:00:00Z"`. @default now */
  readonly startAt?: Date | number | string;
  /** Ignored, so that a test can pass the options of production. @default none */
  readonly storage?: CommonAppOptions<Inputs>["storage"];
  /** Ignored, as `storage` is. @default none */
  readonly nats?: string | object | undefined;
  /** How long running work may finish when the application stops, in milliseconds. @default 2_000 */
  readonly shutdownTimeoutMs?: number;
}

/** An application in memory whose date moves only in `pass`. */
export interface TestApp extends App {
  /** The application's date, in milliseconds since 1970. */
  readonly nowMs: number;
  /**
   * Moves the date forward, and runs all that falls due, in order and each at its own time. Before each move and at the
   * end, it waits for running handlers, executors and invoked promises, unless they wait for the application.
   *
   * @throws InvalidOptionError; WrongStateError during another `pass`; WaitTimeoutError if a handler takes over 10 seconds
   */
  pass(ms: number): Promise<void>;
}

const IN_MEMORY = { storage: "memory", nats: undefined, listenUrl: undefined, canBeRoot: true } as const;
/** A time without a zone would depend on the machine that runs the test. */
const ISO_INSTANT = /^(\d{4}-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/;

/**
 * Starts a whole application in memory, for tests. Timers, delays, retries, rate limits, sleeps and schedules follow
 * its date. The `timeoutMs` of a call stays real time, and so does `Date.now()`.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * await using app = await testApp({ name: "shop", tasks: { remind: () => "sent" }, startAt: "2027-01-17T10:00:00Z" });
 * const { result } = await app.tasks.create({ type: "remind", delayMs: 86_400_000 });
 * await app.pass(86_400_000);
 * console.log(await result); // sent
 * ```
 */
export async function testApp<Inputs>(options: TestAppOptions<Inputs>): Promise<TestApp> {
  const { startAt = Date.now(), shutdownTimeoutMs = 2_000, ...given } = record("options", options);
  if (Reflect.get(given, "clock") !== undefined)
    throw new InvalidOptionError("clock", "a clock", "left out, because testApp has its own; use startAt and pass");
  const clock = new TestClock(startOf(startAt));
  const inMemory = { ...given, ...IN_MEMORY, shutdownTimeoutMs, clock } as AppOptions;
  const app = await clock.work.runAsRuntime(() => startReplica(inMemory, openWithPosts));
  const ended = new AbortController();
  void app.ended.then((reason) => ended.abort(new NodeEndedError(app.node.path, reason)));
  let isPassing = false;
  const pass = async (ms: number): Promise<void> => {
    const targetMs = clock.wallNow() + Math.ceil(duration("ms", ms, 0));
    if (isPassing) throw new WrongStateError("time is already passing; await each pass before the next");
    isPassing = true;
    try {
      await passUntil(clock, targetMs, ended.signal);
    } finally {
      isPassing = false;
    }
  };
  return Object.defineProperties(app, { pass: { value: pass }, nowMs: { get: () => clock.wallNow() } }) as TestApp;
}

const openWithPosts: typeof openStorage = async (options, closers, signal) => ({
  ...(await openStorage(options, closers, signal)),
  actors: closers.add(actorsWithPosts(options.clock)),
});

function startOf(startAt: Date | number | string): number {
  if (typeof startAt !== "string") return Math.floor(instant("startAt", startAt));
  const day = ISO_INSTANT.exec(startAt)?.[1];
  // Date.parse turns 30 February into a day of March.
  if (day === undefined || Number.isNaN(Date.parse(startAt)) || !new Date(day).toISOString().startsWith(day))
    throw new InvalidOptionError("startAt", startAt, 'a date, or a time with its zone, such as "2027-01-17T10:00:00Z"');
  return instant("startAt", new Date(startAt));
}
