/** Barriers in random sequences of what may happen to them, against the model; and families of barriers, by what always holds. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { sized } from "../../support/sample.js";
import { same } from "../log-host.js";
import { Barriers } from "./kit.js";
import { BarrierModel } from "./model.js";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? sized({ sample: 5, whole: 200 }));
const TIMEOUT_MS = 10;
const NAMES = ["a", "b", "c", "d", "e"];

const options = fc.record({
  participants: fc.constantFrom<number | string[]>(2, 3, 4, ["a", "b"], ["a", "b", "c", "d"]),
  threshold: fc.constantFrom({ fraction: 1 }, { fraction: 0.75 }, { fraction: 0.5 }, { count: 2 }),
  onTimeout: fc.constantFrom("fail" as const, "release" as const),
  onCrash: fc.constantFrom("break" as const, "shrink" as const, "wait" as const),
});

const happening = fc.record({
  what: fc.constantFrom("arrive", "arrive", "arrive", "arrive", "arrive", "join", "quit", "crash", "pass"),
  who: fc.constantFrom(...NAMES),
  durationMs: fc.integer({ min: 1, max: 12 }),
});
type Happening = typeof happening extends fc.Arbitrary<infer T> ? T : never;

function happen(barriers: Barriers, model: BarrierModel, { what, who, durationMs }: Happening): void {
  if (what === "arrive") same(barriers.arrive("x", who), model.arrive(who));
  if (what === "join") {
    same(barriers.join("x", who), { type: "barrier.joined" });
    model.join(who);
  }
  if (what === "quit") {
    const answer = barriers.quit("x", who);
    same(typeof answer === "string" ? answer : answer.type, model.quit(who));
  }
  if (what === "crash") {
    barriers.leave(who);
    model.crash(who);
  }
  if (what !== "pass") return;
  for (let each = 0; each < durationMs; each += 1) {
    barriers.pass(1);
    model.tick();
  }
}

function hear(barriers: Barriers): readonly string[] {
  return NAMES.flatMap((who) => barriers.heard(who).flatMap((text) => (text === "" ? [] : `${who} ${text}`)));
}

describe("whatever happens", () => {
  it("a barrier does what its model does: whoever arrived is told once, nobody goes on before enough are there", () => {
    let releases = 0;
    fc.assert(
      fc.property(options, fc.array(happening, { size: "max", maxLength: 60 }), (given, happenings) => {
        const barriers = new Barriers();
        const model = new BarrierModel(given, TIMEOUT_MS);
        barriers.create("x", { ...given, timeoutMs: TIMEOUT_MS });
        for (const each of happenings) {
          happen(barriers, model, each);
          same(hear(barriers), model.told.splice(0).toSorted());
          const seen = barriers.describe("x");
          same(seen === null, model.isGone);
          if (seen === null) return;
          same(
            [seen.arrived, seen.expected, seen.present.toSorted()],
            [model.there.length, model.expected, model.there.toSorted()],
          );
        }
        releases += model.releases;
      }),
      { numRuns: 2 * RUNS },
    );
    expect(releases).toBeGreaterThan(RUNS);
  });
});

/** Each barrier and its parent; participants are `leaf/1` and so on, each with a client of its own. */
const PARENTS = { root: null, left: "root", right: "root", leaf: "left" } as const;
type Name = keyof typeof PARENTS;
const ALL = Object.keys(PARENTS) as Name[];
const CHILDREN: Readonly<Record<Name, number>> = { root: 2, left: 1, right: 0, leaf: 0 };

const familyHappening = fc.record({
  what: fc.constantFrom("arrive", "arrive", "arrive", "arrive", "arrive", "arrive", "crash", "pass"),
  barrier: fc.constantFrom(...ALL),
  which: fc.constantFrom("1", "2"),
});

/** Who waits at which barrier, by what each was told. */
class Family {
  readonly barriers = new Barriers();
  readonly waiting = new Set<string>();
  releases = 0;

  constructor(onCrash: "break" | "wait", timeoutMs: number | null) {
    for (const name of ALL) {
      const own = [`${name}-1`, `${name}-2`];
      const below = ALL.filter((each) => PARENTS[each] === name);
      same(below.length, CHILDREN[name]);
      this.barriers.create(name, { participants: [...own, ...below], parent: PARENTS[name], onCrash, timeoutMs });
    }
  }

  arrive(name: Name, who: string): void {
    const isWaiting = this.waiting.has(who);
    const answer = this.barriers.arrive(name, who);
    same(answer.startsWith("waiting"), !isWaiting);
    if (!isWaiting) this.waiting.add(who);
  }

  crash(who: string): void {
    this.barriers.leave(who);
    this.waiting.delete(who);
  }

  /** Full barriers: all go on together, whichever barrier they are at, or some are told that theirs broke. */
  listen(): void {
    const before = new Set(this.waiting);
    const released: string[] = [];
    for (const who of ALL.flatMap((name) => [`${name}-1`, `${name}-2`])) {
      const [text = ""] = this.barriers.heard(who);
      if (text === "") continue;
      same([this.waiting.delete(who), text.includes(",")], [true, false]);
      if (text === "released") released.push(who);
    }
    if (released.length === 0) return;
    this.releases += 1;
    same([released.length, before.size], [8, 8]);
  }

  /** Whoever thinks that it waits does, and nobody else. */
  compare(): void {
    const present = ALL.flatMap((name) => this.barriers.describe(name)?.present ?? []);
    same(present.filter((who) => who.includes("-")).toSorted(), Array.from(this.waiting).toSorted());
    for (const name of ALL) {
      const parent = PARENTS[name];
      const isComplete = this.barriers.describe(name)?.state === "complete";
      if (parent !== null) same(this.barriers.describe(parent)?.present.includes(name), isComplete);
    }
  }
}

describe("a family of barriers, whatever happens", () => {
  it.each(["break", "wait"] as const)("goes on all together, or nobody does; a crash: %s", (onCrash) => {
    let releases = 0;
    fc.assert(
      fc.property(
        fc.array(familyHappening, { size: "max", maxLength: 80 }),
        fc.constantFrom(null, 20),
        (happenings, timeoutMs) => {
          const family = new Family(onCrash, timeoutMs);
          for (const { what, barrier, which } of happenings) {
            if (what === "arrive") family.arrive(barrier, `${barrier}-${which}`);
            if (what === "crash") family.crash(`${barrier}-${which}`);
            if (what === "pass") family.barriers.pass(3);
            family.listen();
            family.compare();
          }
          releases += family.releases;
        },
      ),
      { numRuns: RUNS },
    );
    expect(releases).toBeGreaterThan(RUNS / 10);
  });
});
