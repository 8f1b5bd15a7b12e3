/**
 * The contract for handlers in `docs/concepts/guarantees.md`: each row against each kind of handler, in memory and on
 * PostgreSQL. A row runs once for all kinds, and each test checks one cell. A cell that differs says why.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import { SpanStatusCode } from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { type App, snooze, startApp } from "../../../src/app.js";
import { openTelemetryTraces } from "../../../src/opentelemetry.js";
import { testApp } from "../../../src/testing/index.js";
import { recorder } from "../../app/shop.js";
import { PATIENTLY } from "../../support/patience.js";
import { IS_WHOLE, sample } from "../../support/sample.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { asEveryKind, type Context, type Kind, KINDS, type Policy } from "./kinds.js";

const HOUR_MS = 3_600_000;
const QUICK_RETRY = { retry: { maxAttempts: 3, initialDelayMs: 1 } };

let postgres: Awaited<ReturnType<typeof startPostgres>>;
let schemas = 0;

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  return () => postgres[Symbol.asyncDispose]();
});

/** `call` counts from 1 for each kind. */
type Behaviour = (call: number, context: Context, kind: Kind) => unknown;

function recorded(behaviour: Behaviour, policy?: Policy, nowMs = Date.now) {
  const calls: { kind: Kind; attempt: number; atMs: number }[] = [];
  const callsOf = (kind: Kind) => calls.filter((call) => call.kind === kind);
  const kinds = asEveryKind((kind, context) => {
    calls.push({ kind, attempt: context.attempt, atMs: nowMs() });
    return behaviour(callsOf(kind).length, context, kind);
  }, policy);
  const startAll = (app: App) => Promise.all(KINDS.map((kind) => kinds.start(app, kind)));
  const ended = (app: App, kind: Kind, id?: string) => vi.waitUntil(() => kinds.end(app, kind, id), PATIENTLY);
  const gapMs = (kind: Kind) => (callsOf(kind)[1]?.atMs ?? NaN) - (callsOf(kind)[0]?.atMs ?? NaN);
  const attempts = (kind: Kind) => callsOf(kind).map(({ attempt }) => attempt);
  return { ...kinds, calls, startAll, ended, gapMs, attempts };
}

function failWith(fields: object): Promise<never> {
  return Promise.reject(Object.assign(new Error("declined"), fields));
}

describe.each(["memory", "PostgreSQL"])("in %s, a handler that", (where) => {
  const newStorage = () =>
    where === "memory" ? { storage: "memory" } : { storage: postgres.connectionString, schema: `row${++schemas}` };
  /** For a row that depends little on the storage. The sample runs it only in memory. */
  const describeRule = IS_WHOLE || where === "memory" ? describe : describe.skip;

  function row(behaviour: Behaviour, policy?: Policy) {
    const work = recorded(behaviour, policy);
    const { logger, warnings } = recorder();
    const exporter = new InMemorySpanExporter();
    const tracerProvider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
    const telemetry = openTelemetryTraces({ tracerProvider });
    const exceptions = () =>
      exporter
        .getFinishedSpans()
        .flatMap(({ status, events }) => events.map((each) => ({ status: status.code, ...each.attributes })));
    let app: App;
    beforeAll(async () => {
      app = await startApp({ ...work.options, ...newStorage(), failoverMs: 60_000, logger, telemetry });
      await work.serve(app);
      await work.startAll(app);
      return () => app.stop();
    });
    return { ...work, warnings, exceptions, ended: (kind: Kind) => work.ended(app, kind) };
  }

  describe("returns dates and bytes", () => {
    const { ended } = row(() => ({ at: new Date(7), bytes: new Uint8Array([1, 2]) }));
    it.each(KINDS)("gives its readers the same types: %s", async (kind) => {
      const { result } = (await ended(kind)) as { result: { at: Date; bytes: Uint8Array } };
      expect(result.at).toEqual(new Date(7));
      expect(result.bytes).toBeInstanceOf(Uint8Array);
      expect([...result.bytes]).toEqual([1, 2]);
    });
  });

  describe("returns the results of calls that return nothing", () => {
    const { ended } = row(() => [undefined]);
    it.each(KINDS.filter((kind) => kind !== "promise"))("has them stored as null: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ result: [null] });
    });
    // As in XState, the machine gets the value unchanged. A stored null would differ from what it has assigned.
    it("is told what its machine cannot keep: promise", async () => {
      expect(await ended("promise")).toEqual({ error: expect.stringContaining("context.result[0]") });
    });
  });

  describeRule.each([
    ["too large", "x".repeat(9_000_000)],
    ["no data", { pending: new WeakMap() }],
  ])("returns what is %s", (_, value) => {
    const { ended, attempts } = row(() => value, QUICK_RETRY);
    it.each(KINDS)("fails for good, and is said to have run: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ error: expect.stringContaining("the handler has run") });
      expect(attempts(kind)).toEqual([1]);
    });
  });

  describeRule("has a bug", () => {
    const { ended, warnings, exceptions } = row(function formatAddress(_call, _context, kind) {
      throw Object.assign(new TypeError(`no street in ${kind}`), { code: "NO_STREET", isFinal: true });
    });
    const stackOf = (kind: Kind): RegExp => new RegExp(`no street in ${kind}\\s+at formatAddress`);
    // A promise's error goes to its machine. If that pauses the actor, the log has only the message.
    it.each(KINDS.filter((kind) => kind !== "promise"))("has its stack in the log: %s", async (kind) => {
      await expect.poll(() => inspect(warnings, { depth: null })).toMatch(stackOf(kind));
    });
    it.each(KINDS)("has its class and stack in one failed span: %s", async (kind) => {
      await ended(kind);
      await expect
        .poll(() => exceptions().filter((each) => inspect(each).includes(`in ${kind}`)))
        .toMatchObject([
          {
            status: SpanStatusCode.ERROR,
            "exception.type": "TypeError",
            "exception.stacktrace": expect.stringMatching(stackOf(kind)),
          },
        ]);
    });
  });

  describeRule("throws with isFinal", () => {
    const { ended, attempts } = row(() => failWith({ isFinal: true }), QUICK_RETRY);
    it.each(KINDS)("is not retried: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ error: expect.stringContaining("declined") });
      expect(attempts(kind)).toEqual([1]);
    });
  });

  describeRule.each([0, 300])("throws with retryAfterMs %i", (retryAfterMs) => {
    const retry = { maxAttempts: 2, initialDelayMs: HOUR_MS };
    const { ended, attempts, gapMs } = row((call) => (call === 1 ? failWith({ retryAfterMs }) : "paid"), { retry });
    it.each(KINDS)("is retried after that time: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ result: "paid" });
      expect(attempts(kind)).toEqual([1, 2]);
      expect(gapMs(kind)).toBeGreaterThanOrEqual(retryAfterMs * 0.9);
    });
  });

  const snoozing: Behaviour = (call) => (call < 7 ? Promise.reject(snooze(call === 1 ? 300 : -20)) : "ready");

  describe("snoozes", () => {
    const { ended, attempts, gapMs, warnings, exceptions } = row(snoozing);
    it.each(KINDS)("runs again then, without an attempt or a warning: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ result: "ready" });
      expect(attempts(kind)).toEqual([1, 1, 1, 1, 1, 1, 1]);
      expect(gapMs(kind)).toBeGreaterThanOrEqual(270);
      expect(inspect(warnings)).not.toContain("snooze");
      expect(inspect(exceptions())).not.toContain("snooze");
    });
  });

  describeRule("snoozes under a retry policy that the user has given", () => {
    const { ended, attempts } = row(snoozing, QUICK_RETRY);
    // Programs for 0.5.0 rely on both: only in the task queue did a snooze use no attempt.
    const inQueue: Kind[] = ["task", "needs"];
    it.each(inQueue)("uses no attempt: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ result: "ready" });
    });
    it.each(KINDS.filter((kind) => !inQueue.includes(kind)))("is bounded by that policy: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ error: expect.stringMatching(/snooze.*retry/) });
      expect(attempts(kind)).toEqual([1, 2, 3]);
    });
  });

  describeRule("outlives its timeout", () => {
    const running = new Set<Kind>();
    const late: Behaviour = async (call, { signal }, kind) => {
      if (call > 1) return running.has(kind) ? "overlapped" : "again";
      running.add(kind);
      await once(signal, "abort");
      await sleep(500);
      return running.delete(kind);
    };
    // A promise's timeout is an `after`, and a workstream's is its watchdog's, with the group's own `graceMs`.
    const { ended } = row(late, { ...QUICK_RETRY, timeoutMs: 1_000 });
    it.each(KINDS)("is not repeated while it runs: %s", async (kind) => {
      expect(await ended(kind)).toEqual({ result: "again" });
    });
  });

  describeRule("quotes a secret in its error", () => {
    const message = "postgres://shop:hunter2@db/shop rejects Bearer abc123def456ghi789";
    const { ended, warnings, exceptions } = row(() => failWith({ message, isFinal: true }));
    it.each(KINDS)("has it hidden in the log and in spans: %s", async (kind) => {
      await ended(kind);
      await expect.poll(() => inspect(warnings)).toContain("rejects Bearer");
      expect(inspect([warnings, exceptions()], { depth: null })).not.toMatch(/hunter2|abc123def456/);
    });
  });

  describe("reads an AsyncLocalStorage", () => {
    const requests = new AsyncLocalStorage<string>();
    const work = recorded(() => requests.getStore() ?? "none");
    let app: App;
    beforeAll(async () => {
      app = await startApp({ ...work.options, ...newStorage(), failoverMs: 60_000, logger: "silent" });
      await work.serve(app);
      return () => app.stop();
    });
    it.each(KINDS)("never sees another caller's value: %s", async (kind) => {
      const ids = ["admin", "guest", "visitor"].map((role) => `${kind}-${role}`);
      await Promise.all(ids.map((id) => requests.run(id, () => work.start(app, kind, id))));
      for (const id of ids) expect(await work.ended(app, kind, id)).toEqual({ result: expect.toBeOneOf(["none", id]) });
    });
  });

  describe("returns after a stop has aborted its signal", () => {
    const work = recorded((call, { signal }) => (call === 1 ? once(signal, "abort").then(() => "a part") : "all"));
    let app: App;
    beforeAll(async () => {
      // A folder is the memory storage that outlives a stop.
      const folder = await mkdtemp(join(tmpdir(), "handlers-"));
      const storage = where === "memory" ? { storage: `file:${folder}` } : newStorage();
      const options = { ...work.options, ...storage, logger: "silent" as const };
      const old = await startApp(options);
      await work.serve(old);
      await work.startAll(old);
      await vi.waitUntil(() => work.calls.length === KINDS.length, PATIENTLY);
      await old.stop({ timeoutMs: 3_000 });
      app = await startApp(options);
      await work.serve(app);
      return () => app.stop().then(() => rm(folder, { recursive: true }));
    });
    it.each(KINDS)("is handed over without an attempt: %s", async (kind) => {
      expect(await work.ended(app, kind)).toEqual({ result: "all" });
      expect(work.attempts(kind)).toEqual([1, 1]);
    });
  });
});

describe.each(sample(KINDS, 3))("under testApp, with a handler of the kind %s", (kind) => {
  async function started(behaviour: (app: App, ...call: Parameters<Behaviour>) => unknown, policy?: Policy) {
    const work = recorded(
      (...call) => behaviour(app, ...call),
      policy,
      (): number => app.nowMs,
    );
    const app: Awaited<ReturnType<typeof testApp>> = await testApp({ ...work.options, logger: "silent" });
    await work.serve(app);
    return { ...work, app, [Symbol.asyncDispose]: () => app.stop().then(() => {}) };
  }

  it("pass waits while it works", async () => {
    await using work = await started(() => sleep(300, "done"));
    await work.start(work.app, kind);
    await work.app.pass(60_000);
    expect(await work.end(work.app, kind)).toEqual({ result: "done" });
  });

  it("pass goes on while it waits for the application", async () => {
    await using work = await started((app) => app.workflows.run([{ id: "rest", sleep: HOUR_MS }]).then(() => "done"));
    await work.start(work.app, kind);
    await work.app.pass(HOUR_MS + 60_000);
    expect(await work.end(work.app, kind)).toEqual({ result: "done" });
  });

  it("a snooze follows the date", async () => {
    await using work = await started((_, call) => (call === 1 ? Promise.reject(snooze(HOUR_MS)) : "done"));
    await work.start(work.app, kind);
    await work.app.pass(2 * HOUR_MS);
    expect(work.gapMs(kind)).toBe(HOUR_MS);
  });

  it("a handler that hangs beyond its timeout is repeated after one grace period", async () => {
    const retry = { maxAttempts: 2, initialDelayMs: 1 };
    const hanging = (app: App) => app.workflows.run([{ id: "rest", sleep: HOUR_MS }]);
    await using work = await started((app, call) => (call === 1 ? hanging(app) : "done"), { retry, timeoutMs: 4_000 });
    await work.start(work.app, kind);
    await work.app.pass(60_000);
    // The watchdog first questions a workstream, for another `graceMs`.
    const expectedMs = kind === "stream" ? 14_000 : 9_000;
    expect(work.gapMs(kind)).toBeGreaterThanOrEqual(expectedMs);
    expect(work.gapMs(kind)).toBeLessThanOrEqual(expectedMs * 1.5);
  });
});
