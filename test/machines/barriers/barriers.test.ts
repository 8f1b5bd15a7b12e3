/** What the barriers decide, case by case: the rows of the seed's table of barriers, its limits, and each invariant BA1 to BA7. */
import { describe, expect, it } from "vitest";
import type { BarrierOptions } from "../../../machines/barriers/requests.js";
import { Barriers } from "./kit.js";

function withBarrier(options: BarrierOptions): Barriers {
  const barriers = new Barriers();
  expect(barriers.create("x", options)).toEqual({ type: "barrier.created", isNew: true });
  return barriers;
}

describe("the seed's types of barriers", () => {
  it("full: all participants arrive", () => {
    const barriers = withBarrier({ participants: 3 });
    expect(["a", "b"].map((who) => barriers.arrive("x", who))).toEqual(["waiting 1/3", "waiting 2/3"]);
    expect(barriers.heard("a", "b")).toEqual(["", ""]);
    expect(barriers.arrive("x", "c")).toBe("waiting 3/3");
    expect(barriers.heard("a", "b", "c")).toEqual(["released", "released", "released"]);
  });

  it.each([{ fraction: 0.75 }, { count: 3 }])(
    "partial: threshold met, %o; who is late goes on at once",
    (threshold) => {
      const barriers = withBarrier({ participants: 4, threshold });
      for (const who of ["a", "b", "c"]) barriers.arrive("x", who);
      expect(barriers.heard("a", "b", "c")).toEqual(["released", "released", "released"]);
      expect(barriers.arrive("x", "d")).toBe("released late");
      expect(["d", "a", "b"].map((who) => barriers.arrive("x", who))).toContain("waiting 3/4");
      expect(barriers.heard("a", "b", "d")).toEqual(["released", "released", "released"]);
    },
  );

  it("timed: timeout (30 s) prevents indefinite waits", () => {
    const barriers = withBarrier({ participants: 2 });
    barriers.pass(100_000);
    barriers.arrive("x", "a");
    barriers.pass(29_999);
    expect(barriers.heard("a")).toEqual([""]);
    barriers.pass(1);
    expect(barriers.told("a")).toMatchObject([
      { type: "barrier.broken", reason: "timeout", message: "1 of 2 arrived within 30000 ms" },
    ]);
    barriers.arrive("x", "a");
    barriers.arrive("x", "b");
    expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
  });

  it("timed: or releases who is there", () => {
    const barriers = withBarrier({ participants: 3, timeoutMs: 100, onTimeout: "release" });
    for (const who of ["a", "b"]) barriers.arrive("x", who);
    barriers.pass(100);
    expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
    expect(barriers.arrive("x", "c")).toBe("released late");
  });

  it("cascading: chained barriers; a release goes from the root to the leaves, at once", () => {
    const barriers = withBarrier({ participants: 2 });
    for (const name of ["left", "right"]) barriers.create(name, { participants: 2, parent: "x" });
    barriers.create("leaf", { participants: 1, parent: "left" });
    for (const who of ["a", "b"]) barriers.arrive("right", who);
    barriers.arrive("leaf", "c");
    expect(barriers.describe("right")).toMatchObject({ state: "complete", arrived: 2 });
    expect(barriers.heard("a", "b", "c")).toEqual(["", "", ""]);
    barriers.arrive("left", "d");
    expect(barriers.heard("a", "b", "c", "d")).toEqual(["released", "released", "released", "released"]);
  });
});

describe("the seed's limits", () => {
  it("max barriers: 64; the refusal names the limit", () => {
    const barriers = new Barriers();
    for (let each = 0; each < 64; each += 1) barriers.create(`x${each}`, { participants: 1 });
    expect(barriers.decide("a", { type: "barrier.create", name: "y", participants: 1 })).toMatchObject({
      refusal: { code: "TOO_MANY_BARRIERS", message: expect.stringContaining("64 barriers") as string },
    });
    barriers.ask("a", { type: "barrier.remove", name: "x0" });
    expect(barriers.create("y", { participants: 1 })).toMatchObject({ isNew: true });
  });

  it("participants are limited, too", () => {
    const barriers = new Barriers({ participantsMax: 2 });
    expect(barriers.create("x", { participants: 3 })).toBe("TOO_MANY_PARTICIPANTS");
    barriers.create("x", { participants: 2 });
    expect(barriers.join("x", "a")).toBe("TOO_MANY_PARTICIPANTS");
  });
});

describe("a barrier", () => {
  it("is created once; who creates it otherwise is told what differs", () => {
    const barriers = withBarrier({ participants: 2 });
    expect(barriers.create("x", { participants: 2, timeoutMs: 30_000 })).toMatchObject({ isNew: false });
    expect(barriers.decide("a", { type: "barrier.create", name: "x", participants: 3, timeoutMs: 5 })).toMatchObject({
      refusal: { code: "OTHER_BARRIER", details: { options: ["timeoutMs", "participants"] } },
    });
  });

  it.each<[string, BarrierOptions, string]>([
    ["nobody", { participants: 0 }, "participants"],
    ["half a participant", { participants: 1.5 }, "participants"],
    ["two of one name", { participants: ["a", "a"] }, "participants"],
    ["a threshold above all", { participants: 2, threshold: { count: 3 } }, "threshold.count"],
    ["a share above 1", { participants: 2, threshold: { fraction: 75 } }, "threshold.fraction"],
    ["no time", { participants: 2, timeoutMs: 0 }, "timeoutMs"],
  ])("for %s is refused, and the option named", (_, options, option) => {
    expect(new Barriers().decide("a", { type: "barrier.create", name: "x", ...options })).toMatchObject({
      refusal: { code: "INVALID_BARRIER", message: expect.stringContaining(option) as string },
    });
  });

  it("that nobody created is refused", () => {
    expect(new Barriers().arrive("x", "a")).toBe("UNKNOWN_BARRIER");
  });

  it("has participants by name, and refuses others", () => {
    const barriers = withBarrier({ participants: ["a", "b"] });
    expect(barriers.arrive("x", "c")).toBe("WRONG_PARTICIPANT");
    barriers.arrive("x", "b");
    expect(barriers.describe("x")).toMatchObject({ present: ["b"], missing: ["a"] });
  });

  it("refuses more participants than it was created for", () => {
    const barriers = withBarrier({ participants: 2 });
    for (const who of ["a", "b"]) barriers.arrive("x", who);
    expect(barriers.arrive("x", "c")).toBe("WRONG_PARTICIPANT");
  });

  it("BA6: refuses a second arrival of one participant, which would wait for itself", () => {
    const barriers = withBarrier({ participants: 2 });
    barriers.arrive("x", "a");
    expect(barriers.arrive("x", "a")).toBe("ALREADY_ARRIVED");
  });

  it("BA1, BA5: is used again and again; its generations grow, also when it is made anew", () => {
    const barriers = withBarrier({ participants: 1 });
    const generations: number[] = [];
    for (let each = 0; each < 4; each += 1) {
      barriers.arrive("x", "a");
      generations.push(...barriers.told("a").map(({ generation }) => generation));
      if (each !== 1) continue;
      barriers.ask("a", { type: "barrier.remove", name: "x" });
      barriers.create("x", { participants: 1 });
    }
    expect(generations).toHaveLength(4);
    expect(generations).toEqual(Array.from(new Set(generations)).toSorted((one, other) => one - other));
  });

  it("BA3: that is removed tells those who wait, and leaves nothing", () => {
    const barriers = withBarrier({ participants: 3 });
    barriers.arrive("x", "a");
    barriers.ask("b", { type: "barrier.remove", name: "x" });
    expect(barriers.heard("a")).toEqual(["broken: removed"]);
    expect([barriers.tables.names, barriers.alarms]).toEqual([[], []]);
  });

  it("tells a client once, however many of its participants are there", () => {
    const barriers = withBarrier({ participants: 3 });
    for (const who of ["a/1", "a/2", "b"]) barriers.arrive("x", who);
    expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
  });
});

describe("participants that come and go", () => {
  it("join: one more is expected, at once", () => {
    const barriers = withBarrier({ participants: 2 });
    barriers.arrive("x", "a");
    barriers.join("x", "c");
    expect(barriers.arrive("x", "b")).toBe("waiting 2/3");
    expect(barriers.arrive("x", "c")).toBe("waiting 3/3");
    expect(barriers.heard("a")).toEqual(["released"]);
  });

  it("leave: that may be what the others waited for; the last one removes the barrier", () => {
    const barriers = withBarrier({ participants: 3 });
    for (const who of ["a", "b"]) barriers.arrive("x", who);
    barriers.quit("x", "c");
    expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
    expect(barriers.quit("x", "c")).toBe("WRONG_PARTICIPANT");
    for (const who of ["a", "b"]) barriers.quit("x", who);
    expect(barriers.tables.names).toEqual([]);
  });
});

describe("a crash", () => {
  it("breaks the barrier: all who wait are told; then it is used again", () => {
    const barriers = withBarrier({ participants: 3 });
    for (const who of ["a", "b"]) barriers.arrive("x", who);
    barriers.leave("b");
    expect(barriers.told("a")).toMatchObject([{ reason: "crash", message: "the process of b has ended" }]);
    for (const who of ["a", "b2", "c"]) barriers.arrive("x", who);
    expect(barriers.heard("a", "b2", "c")).toEqual(["released", "released", "released"]);
  });

  it("breaks it also for a participant that arrives afterwards, once", () => {
    const barriers = withBarrier({ participants: 3, timeoutMs: null });
    for (const who of ["a", "b", "c"]) barriers.arrive("x", who);
    expect(barriers.heard("a", "b", "c")).toEqual(["released", "released", "released"]);
    barriers.leave("b");
    for (const who of ["a", "c"]) barriers.arrive("x", who);
    expect(barriers.heard("a", "c")).toEqual(["broken: crash", "broken: crash"]);
    for (const who of ["a", "b2", "c"]) barriers.arrive("x", who);
    expect(barriers.heard("a", "b2", "c")).toEqual(["released", "released", "released"]);
  });

  it("breaks the first round for a named participant that has not come yet", () => {
    const barriers = withBarrier({ participants: ["a", "b", "c"] });
    for (const who of ["a", "b"]) barriers.arrive("x", who);
    barriers.leave("b");
    for (const who of ["b", "c"]) barriers.arrive("x", who);
    expect(barriers.heard("a", "b", "c")).toEqual(["broken: crash", "", "broken: crash"]);
  });

  it("does not break the next job after all participants have ended", () => {
    const all = ["a", "b", "c"];
    const barriers = withBarrier({ participants: all });
    for (const who of all) barriers.arrive("x", who);
    barriers.heard(...all);
    for (const who of all) barriers.leave(who);
    for (const who of all) barriers.arrive("x", who);
    expect(barriers.heard(...all)).toEqual(["released", "released", "released"]);
  });

  it("shrinks it: the others go on without", () => {
    const barriers = withBarrier({ participants: ["a", "b", "c"], onCrash: "shrink" });
    for (const who of ["a", "b", "c"]) barriers.arrive("x", who);
    barriers.arrive("x", "a");
    barriers.arrive("x", "b");
    expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
    barriers.leave("c");
    expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
  });

  it("is waited for: its arrival does not count, and it may come back", () => {
    const barriers = withBarrier({ participants: ["a", "b"], onCrash: "wait" });
    barriers.arrive("x", "a");
    barriers.leave("a");
    expect(barriers.alarms).toEqual([]);
    expect(barriers.arrive("x", "b")).toBe("waiting 1/2");
    expect(barriers.arrive("x", "a")).toBe("waiting 2/2");
    expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
  });
});

describe("a double barrier", () => {
  it("is entered together and left together; the wrong gate is refused", () => {
    const barriers = withBarrier({ participants: 2, isDouble: true });
    expect(barriers.arrive("x", "a", "leave")).toBe("WRONG_GATE");
    for (const gate of ["enter", "leave", "enter"] as const) {
      expect(barriers.describe("x")?.gate).toBe(gate);
      for (const who of ["a", "b"]) barriers.arrive("x", who, gate);
      expect(barriers.heard("a", "b")).toEqual(["released", "released"]);
    }
  });
});

describe("barriers above each other", () => {
  function family(): Barriers {
    const barriers = withBarrier({ participants: ["left", "z"] });
    barriers.create("left", { participants: 2, parent: "x", onCrash: "wait" });
    for (const who of ["a", "b"]) barriers.arrive("left", who);
    return barriers;
  }

  it("BA7: a cycle is refused, and named", () => {
    const barriers = family();
    barriers.ask("a", { type: "barrier.remove", name: "x" });
    expect(barriers.decide("a", { type: "barrier.create", name: "x", participants: 1, parent: "left" })).toMatchObject({
      refusal: { code: "CYCLE", message: "a barrier cannot wait for itself: x → left → x" },
    });
    expect(barriers.create("y", { participants: 1, parent: "y" })).toBe("CYCLE");
    expect(barriers.create("y", { participants: 1, parent: "none" })).toBe("UNKNOWN_BARRIER");
  });

  it("a barrier takes a participant's place at its parent", () => {
    const barriers = family();
    expect(barriers.create("y", { participants: 1, parent: "x" })).toBe("WRONG_PARTICIPANT");
    expect(barriers.arrive("x", "left")).toBe("WRONG_PARTICIPANT");
  });

  it("the lower one breaks with the upper one, or when that is gone", () => {
    const barriers = family();
    barriers.pass(30_000);
    expect(barriers.told("a")).toMatchObject([{ name: "left", reason: "parent" }]);
    barriers.ask("a", { type: "barrier.remove", name: "x" });
    for (const who of ["a", "b"]) barriers.arrive("left", who);
    expect(barriers.told("a")).toMatchObject([{ reason: "parent", message: "x is gone" }]);
  });

  it("BA2: the upper one does not count a lower one that is no longer complete", () => {
    const barriers = family();
    barriers.leave("a");
    barriers.arrive("x", "z");
    expect(barriers.heard("b", "z")).toEqual(["", ""]);
    barriers.arrive("left", "a");
    expect(barriers.heard("a", "b", "z")).toEqual(["released", "released", "released"]);
  });

  it("BA4: a lower one that missed a release goes on at once", () => {
    const barriers = withBarrier({ participants: ["left", "z"], threshold: { count: 1 } });
    barriers.create("left", { participants: 1, parent: "x" });
    barriers.arrive("x", "z");
    barriers.arrive("left", "a");
    expect(barriers.heard("a")).toEqual(["released"]);
    expect(barriers.describe("x")?.arrived).toBe(0);
  });
});

describe("a thousand participants", () => {
  it("cost two small changes for each arrival, and one for the release", () => {
    const barriers = withBarrier({ participants: 1_000 });
    const arriveAll = (): readonly number[] =>
      Array.from({ length: 1_000 }, (_, place) => {
        barriers.arrive("x", `a${place}`);
        return barriers.changes.length;
      });
    arriveAll();
    expect(new Set(arriveAll())).toEqual(new Set([2]));
    expect(barriers.told("a7")).toHaveLength(2);
  });
});
