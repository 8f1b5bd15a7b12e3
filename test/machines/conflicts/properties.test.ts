/** Clocks, merge functions and replicas in random cases: their laws, and replicas against the model. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { addToCounter, type Counter, mapOf, mergers, counterTotal } from "../../../machines/conflicts/mergers.js";
import type { ConflictStrategy, Merger } from "../../../machines/conflicts/strategies.js";
import { compareClocks, knows, mergeClocks, type VectorClock } from "../../../machines/conflicts/vector-clock.js";
import { textOfData } from "../../../machines/state/plain-data.js";
import { same } from "../log-host.js";
import { Group } from "./kit.js";
import { type Known, ReplicasModel } from "./model.js";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 200);

describe("vector clocks", () => {
  const actors = ["a#1", "a#2", "b#1", "b#3"];
  const counts = fc.dictionary(fc.constantFrom(...actors), fc.integer({ min: 1, max: 3 }));
  const floors = fc.dictionary(fc.constantFrom("a#", "b#"), fc.integer({ min: 1, max: 3 }), { maxKeys: 1 });
  const clock: fc.Arbitrary<VectorClock> = fc.tuple(counts, floors).map(([one, other]) => mergeClocks(one, other));
  const isBelow = (one: VectorClock, other: VectorClock) => ["before", "equal"].includes(compareClocks(one, other));

  it("are partly ordered: each is below itself, two below each other are equal, and below is handed on", () => {
    let concurrent = 0;
    const mirrored = { before: "after", after: "before", equal: "equal", concurrent: "concurrent" };
    fc.assert(
      fc.property(clock, clock, clock, (one, two, three) => {
        same(compareClocks(one, one), "equal");
        same(compareClocks(two, one), mirrored[compareClocks(one, two)]);
        concurrent += Number(compareClocks(one, two) === "concurrent");
        if (compareClocks(one, two) === "equal") same(textOfData(one), textOfData(two));
        if (isBelow(one, two) && isBelow(two, three)) same(isBelow(one, three), true);
      }),
      { numRuns: 5 * RUNS },
    );
    expect(concurrent).toBeGreaterThan(RUNS / 10);
  });

  it("merged, know what either knew and nothing else", () => {
    let known = 0;
    fc.assert(
      fc.property(clock, clock, (one, two) => {
        const merged = mergeClocks(one, two);
        for (const actor of actors) {
          for (const at of [1, 2, 3, 4]) {
            same(knows(merged, actor, at), knows(one, actor, at) || knows(two, actor, at));
            known += Number(knows(merged, actor, at));
          }
        }
      }),
      { numRuns: RUNS },
    );
    expect(known).toBeGreaterThan(RUNS);
  });

  lawsOf("mergeClocks", clock, mergeClocks as Merger);
});

/** Whatever the order and however often: the same. */
function lawsOf(name: string, values: fc.Arbitrary<unknown>, merge: Merger): void {
  it(`${name} is commutative, associative and idempotent`, () => {
    const results = new Set<string>();
    fc.assert(
      fc.property(values, values, values, (one, two, three) => {
        const merged = textOfData(merge(one, two));
        results.add(merged);
        same(textOfData(merge(two, one)), merged);
        same(textOfData(merge(merge(one, two), three)), textOfData(merge(one, merge(two, three))));
        same(textOfData(merge(merge(one, two), two)), merged);
      }),
      { numRuns: RUNS },
    );
    expect(results.size).toBeGreaterThan(10);
  });
}

describe("merge functions", () => {
  const item = fc.oneof(fc.nat(3), fc.constantFrom("a", "b", null), fc.record({ n: fc.nat(2) }));
  const steps = fc.array(fc.tuple(fc.constantFrom("a", "b"), fc.integer({ min: -3, max: 3 })), { maxLength: 4 });
  const counter = steps.map((all) =>
    all.reduce<Counter>((sum, [actor, change]) => addToCounter(sum, actor, change), {}),
  );
  lawsOf("union", fc.array(item, { maxLength: 4 }), mergers.union);
  lawsOf("max", fc.oneof(fc.integer(), fc.bigInt({ min: -9n, max: 9n }), fc.string(), item), mergers.max);
  lawsOf("counter", counter, mergers.counter);
  lawsOf("mapOf(max)", fc.dictionary(fc.constantFrom("x", "y"), fc.integer()), mapOf(mergers.max));

  it("a counter's total is the sum of all that was counted", () => {
    const counted = addToCounter(addToCounter(addToCounter(undefined, "a", 5), "b", -2), "a", -4);
    expect(counted).toEqual({ a: [5, 4], b: [0, 2] });
    expect(counterTotal(counted)).toBe(-1);
  });
});

const NAMES = "abc";
const KEYS = ["x", "y"];
const name = fc.constantFrom(...Array.from(NAMES));
const key = fc.constantFrom(...KEYS);

const happening = fc.oneof(
  { weight: 6, arbitrary: fc.record({ type: fc.constant("put"), name, key, value: fc.nat(5) }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant("delete"), name, key }) },
  { weight: 8, arbitrary: fc.record({ type: fc.constant("tell"), name, to: name, isLost: fc.boolean() }) },
  { weight: 4, arbitrary: fc.record({ type: fc.constant("late"), which: fc.nat(1_000) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("restart"), name }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("forget"), name }) },
);
type Happening = typeof happening extends fc.Arbitrary<infer T> ? T : never;

/** Replicas and their model; `known` is what the sender of each message knew. */
class Twins {
  readonly group: Group;
  readonly model = new ReplicasModel();
  readonly #known: Known[] = [];

  constructor(strategy: ConflictStrategy) {
    this.group = new Group(NAMES, { "": strategy });
    this.group.tickMs = 20;
    for (const _ of this.group.sent) this.#known.push(new Set());
  }

  happen(what: Happening): void {
    if ("which" in what) return this.#deliver(what.which % this.group.sent.length);
    if ("to" in what) return this.#tell(what);
    const { name: who, type } = what;
    if ("value" in what) {
      this.group.put(who, what.key, what.value);
      this.#note(who, what.key, what.value);
    } else if ("key" in what) this.#delete(who, what.key);
    else if (type === "restart") this.group.restart(who);
    else {
      this.group.start(who);
      this.model.lose(who);
    }
  }

  #delete(who: string, what: string): void {
    if (this.group.of(who).get(what).kind === "none") return;
    this.group.delete(who, what);
    this.#note(who, what, undefined);
  }

  #note(who: string, what: string, value: unknown): void {
    if (this.group.of(who).hasMetAll) this.model.write(who, what, value);
    else this.model.wait(who, what, value);
  }

  #tell({ name: from, to, isLost }: { readonly name: string; readonly to: string; readonly isLost: boolean }): void {
    if (from === to) return;
    this.group.send(from, to);
    this.#known.push(this.model.known(from));
    if (!isLost) this.#deliver(this.group.sent.length - 1);
  }

  /** Now, later, again; to a receiver that may have lost its memory meanwhile. */
  #deliver(place: number): void {
    const sent = this.group.sent[place];
    if (sent === undefined) return;
    const { to, message } = sent;
    const refusal = this.group.tell(message.from, to, message);
    if (refusal === "DUPLICATE_ACTOR" || refusal === "UNKNOWN_REPLICA") same(refusal, "");
    if (refusal === "GAP" || refusal === "SUPERSEDED") return;
    this.model.learn(to, this.#known[place] ?? new Set());
    if (this.group.of(to).hasMetAll) this.model.meetAll(to);
  }

  /** Each replica reads what its model does, whatever it knows by now. */
  compare(): void {
    for (const who of NAMES) for (const what of KEYS) same(this.#read(who, what), this.model.read(who, what));
  }

  #read(who: string, what: string): readonly string[] {
    const reading = this.group.of(who).get(what);
    if (reading.kind === "none") return [];
    const values = reading.kind === "value" ? [reading.value] : reading.conflict.siblings.map(({ value }) => value);
    return Array.from(new Set(values.map(textOfData))).toSorted();
  }

  exchange(): void {
    for (let round = 0; round < 6; round += 1) {
      for (const from of NAMES) for (const to of NAMES) this.#tell({ name: from, to, isLost: false });
    }
  }

  /** All know the same, read the same, and keep the same. */
  isSettled(): void {
    const states = Array.from(NAMES, (who) => {
      const { clock, entries } = this.group.of(who).save();
      const versions = entries.map(([what, all]) => [
        what,
        all.map(({ actor, count: at }) => `${actor} ${at}`).toSorted(),
      ]);
      return [textOfData(clock), KEYS.map((what) => this.#read(who, what)), versions.map(textOfData).toSorted()];
    });
    for (const state of states) same(state, states[0]);
  }
}

/** A deletion was forgotten while only one member had a write beside it whose writer had lost its memory (CF4). */
const ENDED_WRITER: Happening[] = [
  { type: "put", name: "c", key: "y", value: 0 },
  { type: "forget", name: "a" },
  { type: "restart", name: "c" },
  { type: "delete", name: "c", key: "y" },
  { type: "tell", name: "c", to: "a", isLost: false },
  { type: "put", name: "b", key: "y", value: 0 },
  { type: "tell", name: "b", to: "c", isLost: false },
  { type: "forget", name: "b" },
];

describe("replicas, whatever happens", () => {
  const happenings = fc.array(happening, { minLength: 1, maxLength: 60, size: "max" });

  it("read at any time what nobody whom they know has written over", () => {
    let conflicts = 0;
    fc.assert(
      fc.property(happenings, (all) => {
        const twins = new Twins({ type: "reject" });
        for (const each of all) {
          twins.happen(each);
          twins.compare();
        }
        twins.exchange();
        twins.compare();
        twins.isSettled();
        conflicts += KEYS.filter((what) => twins.group.of("a").get(what).kind === "conflict").length;
      }),
      { numRuns: RUNS, examples: [[ENDED_WRITER]] },
    );
    expect(conflicts).toBeGreaterThan(RUNS / 10);
  });

  it.each<ConflictStrategy>([
    { type: "last_writer_wins" },
    { type: "merge_function", merge: mergers.max },
    {
      type: "application_callback",
      decide: ({ siblings }) => Math.max(...siblings.map(({ value }) => Number(value ?? 0))),
    },
  ])("are equal once they have exchanged everything: $type", (strategy) => {
    let values = 0;
    fc.assert(
      fc.property(happenings, (all) => {
        const twins = new Twins(strategy);
        for (const each of all) twins.happen(each);
        twins.exchange();
        twins.isSettled();
        values += twins.group.of("a").keys().length;
      }),
      { numRuns: RUNS },
    );
    expect(values).toBeGreaterThan(RUNS / 2);
  });

  it("forget all deletions in the end", () => {
    fc.assert(
      fc.property(happenings, (all) => {
        const twins = new Twins({ type: "last_writer_wins" });
        for (const each of all) twins.happen(each);
        twins.exchange();
        for (const what of KEYS) twins.group.delete("a", what);
        twins.exchange();
        for (const who of NAMES) expect(twins.group.of(who).save().entries).toEqual([]);
      }),
      { numRuns: RUNS / 5 },
    );
  });
});
