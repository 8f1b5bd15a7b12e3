/** What may happen to a board, at random. */
import * as fc from "fast-check";
import type { Capabilities, Needs } from "../../../machines/tasks/limits/fitting.js";
import { same } from "../log-host.js";
import { judge } from "./judge.js";
import { clientOf, TaskBoard } from "./kit.js";

const capabilities = fc.constantFrom<Capabilities>({}, { gpu: true }, { gpu: true, memory: 8 }, { memory: 16 });
const needs = fc.constantFrom<Needs>({}, {}, { gpu: true }, { memory: { min: 10 } }, { gpu: { not: true } });
const type = fc.constantFrom("t", "u");
const worker = fc.constantFrom("a", "a2", "b", "c");
const which = fc.nat(50);

const SLOTS: Readonly<Record<string, number>> = { a: 1, a2: 3, b: 2, c: 3 };

const OWN = { key: "m", max: 1 };
const RATE = { key: "q", max: 2, perMs: 10 };
const K = { key: "k", max: 1 };
const R = { key: "r", max: 1, perMs: 10 };

const wish = fc.record({
  fairKey: fc.constantFrom(null, null, null, "x", "y"),
  limits: fc.constantFrom(null, null, null, null, null, [OWN, RATE], [RATE, OWN], [R, K], [K, OWN], [OWN, R, K]),
  type,
  needs,
  prefers: needs,
  cost: fc.integer({ min: 1, max: 2 }),
  priority: fc.integer({ min: 0, max: 2 }),
  limit: fc.constantFrom(null, null, { key: "k", max: 1 }, { key: "l", max: 2 }),
  worker: fc.constantFrom(null, null, null, null, "b"),
  delayMs: fc.constantFrom(0, 0, 5),
  waitMs: fc.constantFrom(null, null, 20),
  runMs: fc.constantFrom(null, null, 15),
  backoffMs: fc.constantFrom(0, 8),
  rateLimit: fc.constantFrom(null, null, { key: "r", max: 1, perMs: 10 }, { key: "s", max: 2, perMs: 25 }),
  debounce: fc.constantFrom(null, null, null, null, null, null, null, { key: "d", delayMs: 6, maxDelayMs: 15 }),
  replace: fc.constantFrom(null, null, null, null, null, null, { key: "p" }, { key: "p", cancelsRunning: true }),
});

export const happening = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      what: fc.constant("register" as const),
      worker,
      capabilities,
      isPulling: fc.boolean(),
      types: fc.constantFrom(["t"], ["t", "u"]),
    }),
  },
  { weight: 8, arbitrary: fc.record({ what: fc.constant("create" as const), wish }) },
  { weight: 14, arbitrary: fc.record({ what: fc.constant("complete" as const), which }) },
  { weight: 3, arbitrary: fc.record({ what: fc.constant("fail" as const), which }) },
  { weight: 2, arbitrary: fc.record({ what: fc.constant("snooze" as const), which }) },
  { weight: 2, arbitrary: fc.record({ what: fc.constant("reschedule" as const), which, delayMs: fc.nat(12) }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("overdue" as const), which }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("release" as const), which }) },
  {
    weight: 2,
    arbitrary: fc.record({ what: fc.constant("ask" as const), worker, count: fc.constantFrom(1, 1, 2, -1) }),
  },
  { weight: 2, arbitrary: fc.record({ what: fc.constant("claim" as const), worker, which }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("update" as const), worker, capabilities }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("unregister" as const), worker }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("leave" as const), worker }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("outage" as const), worker, which }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constantFrom("doubt" as const, "doubted" as const), worker }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("cancel" as const), which }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constantFrom("redrive" as const, "resolve" as const), which }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("delete" as const), which }) },
  { weight: 2, arbitrary: fc.record({ what: fc.constant("block" as const), which, needs }) },
  { weight: 3, arbitrary: fc.record({ what: fc.constantFrom("started" as const, "share" as const), which }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("pause" as const), type }) },
  { weight: 2, arbitrary: fc.record({ what: fc.constant("resume" as const), type }) },
  { weight: 1, arbitrary: fc.record({ what: fc.constant("pin" as const), which, to: fc.option(worker) }) },
  { weight: 3, arbitrary: fc.record({ what: fc.constant("pass" as const), ms: fc.integer({ min: 1, max: 12 }) }) },
);
export type Happening = typeof happening extends fc.Arbitrary<infer T> ? T : never;

/** Takes what happens one by one, and looks at everything after each. */
export class RandomRun {
  readonly board = new TaskBoard({
    interruptionsMax: 2,
    endedMs: 1_000,
    endedMax: 5,
    deadMs: 2_000,
    trailMax: 3,
    trailMs: 500,
  });
  #created = 0;
  /** Tasks that were completed. */
  completed = 0;

  take(happened: Happening): void {
    const before = this.#attempts();
    this.#take(happened);
    // Only a handler that fails, or takes too long, costs an attempt.
    if (!["fail", "overdue", "redrive"].includes(happened.what))
      for (const [id, count] of before) this.#hasTried(id, count);
    this.board.pass(0);
    judge(this.board);
  }

  #attempts(): readonly (readonly [id: string, attempts: number])[] {
    return this.board.stands.map(([id, { attempts }]) => [id, attempts]);
  }

  #hasTried(id: string, attempts: number): void {
    if (this.board.view.has(id)) same(this.board.view.stand(id).attempts, attempts);
  }

  #take(happened: Happening): void {
    const { board } = this;
    switch (happened.what) {
      case "register":
        return void board.register(happened.worker, { ...happened, slots: SLOTS[happened.worker] ?? 1 });
      case "create":
        return void board.create(`t${(this.#created += 1)}`, {
          ...happened.wish,
          ...(happened.wish.limits !== null && { limit: null, rateLimit: null }),
        });
      case "pass":
        return board.pass(happened.ms);
      case "leave":
        return board.leave(clientOf(happened.worker));
      case "outage":
        return this.#outage(clientOf(happened.worker), happened.which);
      case "doubt":
        return board.doubt(clientOf(happened.worker));
      case "cancel":
      case "redrive":
      case "resolve":
        return this.#ofTask(happened.what, happened.which);
      case "delete":
        return this.#delete(happened.which);
      case "block":
        return this.#block(happened.which, happened.needs);
      case "overdue":
      case "started":
      case "share":
        return this.#report(happened.what, happened.which);
      case "pause":
      case "resume":
        return void board[happened.what](happened.type);
      case "pin": {
        const task = this.#pick(board.stands, happened.which)?.[0] ?? "none";
        return void board.ask("boss", { type: "task.pin", task, worker: happened.to });
      }
      case "reschedule": {
        const task = this.#pick(board.stands, happened.which)?.[0] ?? "none";
        return void board.ask("boss", { type: "task.reschedule", task, delayMs: happened.delayMs, reason: "" });
      }
      case "complete":
      case "fail":
      case "snooze":
      case "release":
        return this.#close(happened.what, happened.which);
      case "claim": {
        const id = this.#pick(board.stands, happened.which)?.[0] ?? "none";
        return void board.ask(clientOf(happened.worker), { type: "task.claim", worker: happened.worker, id });
      }
      default: {
        const { what, ...rest } = happened;
        return void board.ask(clientOf(happened.worker), { type: `worker.${what}`, ...rest } as never);
      }
    }
  }

  /** The client replaces its lease twice, so that it has its name again. Some of its handlers go on (TK16). */
  #outage(client: string, place: number): void {
    const { board } = this;
    const before = board.stands;
    const workers = board.workers.filter((each) => each.worker.lease === client);
    const tokens = board.claims
      .filter(({ lease, token }) => lease === client && (token + place) % 3 > 0)
      .map(({ token }) => token);
    for (const [lease, next] of [
      [client, "between"],
      ["between", client],
    ] as const) {
      board.leave(lease, { isLeaseReplaced: true });
      same(board.ask(next, { type: "task.resume", leases: [lease], tokens }), { type: "task.resumed", tokens });
      board.pass(0);
      judge(board);
    }
    for (const each of workers) board.register(each.id, each.worker);
    for (const [id, { interruptions }] of before) {
      const count = board.view.has(id) ? board.view.stand(id).interruptions : 0;
      same(count >= 0 && count <= interruptions, true);
    }
  }

  #pick<Item>(items: readonly Item[], place: number): Item | undefined {
    return items[place % Math.max(1, items.length)];
  }

  #ofTask(what: "cancel" | "redrive" | "resolve", place: number): void {
    const id = this.#pick(this.board.stands, place)?.[0];
    if (id === undefined) return;
    this.board.ask("boss", { type: `task.${what}`, id, reason: "" } as never);
  }

  #delete(place: number): void {
    const { board } = this;
    const id = this.#pick(board.stands, place)?.[0];
    if (id === undefined) return;
    const hasEnded = board.view.end(id) !== undefined;
    const answer = board.ask("boss", { type: "task.delete", task: id, reason: "" });
    same(
      [answer, board.view.has(id)],
      hasEnded ? [{ type: "task.deleted", existed: true }, false] : ["NOT_ENDED", true],
    );
  }

  #block(place: number, needed: Needs): void {
    const found = this.#pick(this.board.claims, place);
    if (found !== undefined) this.board.block(found.worker, found.token, `h${(this.#created += 1)}`, { needs: needed });
  }

  #report(what: "overdue" | "started" | "share", place: number): void {
    const found = this.#pick(this.board.claims, place);
    if (found !== undefined) this.board.ask(found.lease, { type: `task.${what}`, token: found.token });
  }

  #close(what: "complete" | "fail" | "snooze" | "release", place: number): void {
    const { board } = this;
    const found = this.#pick(board.claims, place);
    if (found === undefined) return;
    const { worker: owner, token, isVoid, lease } = found;
    if (what === "complete") {
      same(board.complete(owner, token), { type: isVoid ? "claim.void" : "claim.noted" });
      this.completed += Number(!isVoid);
    } else if (what === "release") board.ask(lease, { type: "task.release", token, isDeclined: place % 2 === 0 });
    else if (what === "snooze") {
      const error = { message: "", retryAfterMs: place % 10 };
      board.ask(lease, { type: "task.fail", token, error, isFinal: false, isSnooze: true });
    } else board.fail(owner, token);
    // A claim is closed once.
    same(board.complete(owner, token), "STALE_TOKEN");
  }

  /** Everything ends, and nothing is left but the counters and the trail's next number. */
  end(): void {
    const { board } = this;
    for (const [id] of board.stands) board.ask("boss", { type: "task.cancel", id, reason: "" });
    for (const each of ["t", "u"]) board.resume(each);
    for (const client of ["a", "b", "c"]) board.leave(client);
    board.pass(0);
    judge(board);
    board.pass(5_000);
    same([board.tables.names.filter((name) => name !== "trail span" && name !== "counters"), board.alarms], [[], []]);
  }
}
