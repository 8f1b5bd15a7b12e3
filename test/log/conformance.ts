/** What every engine of a log must do. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { createTasks } from "../../machines/tasks/tasks.js";
import { elect, type Election, hostMachine, type Log, type Term, watchLeader } from "../../src/index.js";
import { eventually } from "../support/eventually.js";
import { counter } from "./counter.js";

/** One process as far as its log is concerned. */
export interface LogProcess {
  readonly log: Log;
  /** Ends it without a word; null where none can end alone. */
  readonly kill: (() => Promise<void>) | null;
}

export interface LogStage extends AsyncDisposable {
  process(): Promise<LogProcess>;
}

export function describeLog(engine: string, open: () => Promise<LogStage>): void {
  let stage: LogStage;
  let names = 0;
  beforeAll(async () => {
    stage = await open();
  });
  afterAll(() => stage[Symbol.asyncDispose]());
  const newName = (): string => `log-${++names}`;
  const stand = async (name: string, id: string): Promise<Election> =>
    elect(name, { log: (await stage.process()).log, id });

  describe(`a log in ${engine}`, () => {
    it("has one of several candidates lead at a time, each after the other resigned, with growing terms and tokens", async () => {
      const name = newName();
      const candidates = await Promise.all(["a", "b", "c"].map((id) => stand(name, id)));
      const waiting = new Map(candidates.map((each, place) => [place, each.next()]));
      const terms: Term[] = [];
      while (waiting.size > 0) {
        const [place, term] = await Promise.race(Array.from(waiting, async ([at, next]) => [at, await next] as const));
        waiting.delete(place);
        expect(terms.filter((each) => each.isSure)).toEqual([]);
        terms.push(term.value as Term);
        expect(terms.at(-1)?.isSure).toBe(true);
        terms.at(-1)?.resign();
      }
      expect(terms).toHaveLength(3);
      expect(terms.map((each) => each.number)).toEqual(terms.map((each) => each.number).toSorted((a, b) => a - b));
      expect(terms.map((each) => each.token)).toEqual(terms.map((each) => each.token).toSorted((a, b) => a - b));
      expect(terms.every((each) => each.signal.aborted)).toBe(true);
      await Promise.all(candidates.map((each) => each.close()));
    });

    it("is left to the heir", async () => {
      const name = newName();
      const [a, b, c] = await Promise.all([stand(name, "a"), stand(name, "b"), stand(name, "c")]);
      const first = await leads(a);
      const others = [b.next(), c.next()];
      await eventually(() => expect([b.leader?.id, c.leader?.id]).toEqual(["a", "a"]));
      first.resign({ to: "c" });
      expect((await others[1])?.value?.isSure).toBe(true);
      expect(c.leader?.id).toBe("c");
      await Promise.all([b.close(), c.close(), a.close()]);
    });

    it("goes on after its leader has resigned, with everything that was decided, in its order", async () => {
      const name = newName();
      await using a = await stand(name, "a");
      await using b = await stand(name, "b");
      const first = await leads(a);
      const later = b.next();
      const keys = ["z", "a", "m", "b"];
      await Promise.all(keys.map((key) => set(first, key, { key })));
      await set(first, "a");
      await set(first, "a", new Uint8Array([1, 2]));
      first.resign();
      const second = (await later).value as Term;
      const entries = await second.decide((tables) => ({ result: [...tables.entries("t")] }));
      expect(entries).toEqual([
        ["z", { key: "z" }],
        ["m", { key: "m" }],
        ["b", { key: "b" }],
        ["a", new Uint8Array([1, 2])],
      ]);
      await expect(set(first, "late", 1)).rejects.toMatchObject({ code: "TERM_OVER", status: "notStarted" });
    });

    it("is shortened by snapshots, which newcomers read", async () => {
      const name = newName();
      const { log } = await stage.process();
      await using a = elect(name, { log, snapshotEvery: 20 });
      const term = await leads(a);
      const blob = "x".repeat(30_000);
      for (let i = 0; i < 200; i++) await set(term, `k${(i * 7) % 20}`, { i, blob });
      await using b = await stand(name, "b");
      const next = b.next();
      await eventually(() => expect(b.leader).not.toBeNull());
      for (let i = 200; i < 210; i++) await set(term, `k${(i * 7) % 20}`, { i, blob });
      const state = (of: Term) => of.decide((tables) => ({ result: [...tables.entries("t")] }));
      const expected = await state(term);
      term.resign();
      expect(await state((await next).value as Term)).toEqual(expected);
      let [records, isRead] = [0, false];
      const opened = log.open(name, {
        record: () => void records++,
        caughtUp: () => (isRead = true),
        reset: () => (records = 0),
        failed: () => {},
      });
      await eventually(() => expect(isRead).toBe(true));
      expect(records).toBeLessThan(150);
      await opened.close();
    });

    it("keeps a machine: answers in order, refusals, notices, and alarms that the next host rings", async () => {
      const name = newName();
      await using a = await stand(name, "a");
      await using b = await stand(name, "b");
      const term = await leads(a);
      const later = b.next();
      const told: unknown[] = [];
      const hosted = hostMachine(counter, term, { onNotice: (notice) => void told.push(notice) });
      const adds = [3, 4, 3, 0].map((add) => hosted.propose({ name: "n", add }, { lease: "l" }));
      const answers = await Promise.all(adds);
      expect(answers.map(({ value }) => value)).toEqual([3, 7, 10, 10]);
      expect(answers.map(({ token }) => token - term.token)).toEqual([1, 2, 3, 4]);
      expect(told).toEqual([{ lease: "l", content: "n is 10" }]);
      await expect(hosted.propose({ name: "n", add: -1 })).rejects.toMatchObject({
        reason: "NEGATIVE",
        details: { add: -1 },
      });
      await hosted.propose({ name: "soon", add: 1, forgetAfterMs: 100 });
      term.resign();
      const next = hostMachine(counter, (await later).value as Term);
      await eventually(async () => expect((await next.propose({ name: "soon", add: 0 })).value).toBe(0));
      expect((await next.propose({ name: "n", add: 0 })).value).toBe(10);
      await next.leave("n");
      expect((await next.propose({ name: "n", add: 0 })).value).toBe(0);
    });

    it("refuses machines that are older than its tables, and goes on with others", async () => {
      const name = newName();
      await using a = await stand(name, "a");
      const term = await leads(a);
      await hostMachine({ ...counter, version: 3 }, term).propose({ name: "n", add: 1 });
      expect(() => hostMachine(counter, term)).toThrowError(
        expect.objectContaining({ code: "LOG_TOO_NEW", version: 3 }),
      );
      expect(term.isSure).toBe(true);
    });

    it("refuses a board on the rows of its first version, which it would misread, but not on an unused one", async () => {
      await using a = await stand(newName(), "a");
      const term = await leads(a);
      const decide = () => ({ answer: null, changes: [{ table: "tasks", key: "17", value: [] }] });
      await hostMachine({ ...counter, name: "tasks", decide }, term).propose({ name: "n", add: 1 });
      expect(() => hostMachine(createTasks(), term)).toThrowError(
        "has tasks of version 1, which version 6 cannot read",
      );
      await hostMachine({ ...counter, name: "unused" }, term).propose({ name: "n", add: 1 });
      expect(() => hostMachine({ ...createTasks(), name: "unused" }, term)).not.toThrowError();
    });

    it("refuses what cannot be kept, and keeps the rest of the same turn", async () => {
      const name = newName();
      await using a = await stand(name, "a");
      const term = await leads(a);
      const good = set(term, "good", 1);
      await expect(set(term, "bad", () => 1)).rejects.toMatchObject({ code: "UNSUPPORTED_PAYLOAD" });
      await expect(set(term, "huge", "x".repeat(2_000_000))).rejects.toMatchObject({ code: "PAYLOAD_TOO_LARGE" });
      await good;
      const large = Array.from({ length: 5 }, (_, i) => set(term, `large-${i}`, "x".repeat(400_000)));
      await Promise.all(large);
      expect(await term.decide((tables) => ({ result: tables.size("t") }))).toBe(6);
    });

    it("is watched by who does not stand", async () => {
      const name = newName();
      const { log } = await stage.process();
      const leaders = watchLeader(name, { log });
      const a = await stand(name, "a");
      expect((await leaders.next()).value).toBeNull();
      const term = await leads(a);
      expect((await leaders.next()).value).toEqual({ id: "a", term: term.number });
      await a.close();
      expect((await leaders.next()).value).toBeNull();
      await leaders.return?.();
    });

    it("is led by another one after its leader was killed", async ({ skip }) => {
      const name = newName();
      const { log, kill } = await stage.process();
      skip(kill === null, "none can end alone");
      const term = await leads(elect(name, { log, id: "a" }));
      await set(term, "k", 1);
      await using b = await stand(name, "b");
      const next = b.next();
      await eventually(() => expect(b.leader?.id).toBe("a"));
      await kill?.();
      const killedAtMs = performance.now();
      const later = (await next).value as Term;
      console.log(`${engine}: another one led ${Math.round(performance.now() - killedAtMs)} ms after the kill`);
      expect(term.signal.aborted).toBe(true);
      expect(await later.decide((tables) => ({ result: tables.get("t", "k") }))).toBe(1);
    });
  });
}

async function leads(election: Election): Promise<Term> {
  const { value } = await election.next();
  if (value === undefined) throw new Error("the election is over");
  return value;
}

function set(term: Term, key: string, value?: unknown): Promise<null> {
  return term.decide(() => ({ changes: [{ table: "t", key, value }], result: null }));
}
