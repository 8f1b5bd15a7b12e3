/** Writes that did not know each other: the rows of the seed's table of strategies, and each invariant CF1 to CF7. */
import { describe, expect, it, vi } from "vitest";
import { addToCounter, type Counter, mapOf, mergers, counterTotal } from "../../../machines/conflicts/mergers.js";
import type { Conflict, ConflictStrategy } from "../../../machines/conflicts/strategies.js";
import { Group } from "./kit.js";

/** Both write while they are cut off from each other, then exchange what they have. */
function collide(strategy: ConflictStrategy, one: unknown, other: unknown, before?: unknown): Group {
  const group = new Group("ab", { "": strategy });
  if (before !== undefined) group.put("a", "x", before);
  group.exchange();
  group.put("a", "x", one);
  group.put("b", "x", other);
  group.exchange();
  return group;
}

describe("the seed's strategies", () => {
  it("last_writer_wins: the latest write wins, for simple cases", () => {
    const group = collide({ type: "last_writer_wins" }, "first", "second");
    expect(group.readAll()).toEqual(["second", "second"]);
  });

  it("last_writer_wins: a write is later than all that its writer has seen, also if its clock is behind", () => {
    const group = new Group("abc", { "": { type: "last_writer_wins" } });
    group.nowMs = 9_000;
    group.put("a", "x", "first");
    group.tell("a", "b");
    group.nowMs = 1_000;
    group.put("b", "x", "second");
    group.nowMs = 5_000;
    group.put("c", "x", "before the first");
    group.exchange();
    expect(group.readAll()).toEqual(["second", "second", "second"]);
  });

  it("last_writer_wins: of two writes at the same time all replicas have the same", () => {
    const group = new Group("ab", { "": { type: "last_writer_wins" } });
    group.tickMs = 1_000;
    for (const name of "ab") group.put(name, "x", name);
    group.exchange();
    expect(group.readAll()).toEqual(["b", "b"]);
  });

  it("merge_function: custom merge logic, for types that merge", () => {
    const union = collide({ type: "merge_function", merge: mergers.union }, ["b", "a"], ["c", "a"]);
    expect(union.readAll()).toEqual([
      ["a", "b", "c"],
      ["a", "b", "c"],
    ]);
    const max = collide({ type: "merge_function", merge: mergers.max }, 10, 9);
    expect(max.readAll()).toEqual([10, 10]);
  });

  it("merge_function: counters lose no count", () => {
    const group = new Group("ab", { "": { type: "merge_function", merge: mapOf(mergers.counter) } });
    const add = (name: string, change: number) => {
      const counters = group.read(name) as { visits?: Counter } | "none";
      const visits = counters === "none" ? undefined : counters.visits;
      group.put(name, "x", { visits: addToCounter(visits, group.of(name).actor, change) });
    };
    add("a", 5);
    group.exchange();
    add("a", 2);
    add("b", 10);
    add("b", -3);
    group.exchange();
    const totals = group.readAll().map((counters) => counterTotal((counters as { visits: Counter }).visits));
    expect(totals).toEqual([14, 14]);
  });

  it("application_callback: the application decides, once, and knows what both began with", () => {
    const decide = vi.fn<(conflict: Conflict) => unknown>(({ ancestor, siblings }) => {
      const changes = siblings.map(({ value }) => (value as number) - (ancestor as number));
      return changes.reduce((sum, change) => sum + change, ancestor as number);
    });
    const group = collide({ type: "application_callback", decide }, 7, 12, 10);
    expect(group.readAll()).toEqual([9, 9]);
    expect(decide).toHaveBeenCalledTimes(1);
    expect(decide.mock.calls[0]?.[0]).toMatchObject({
      key: "x",
      ancestor: 10,
      siblings: [{ value: 7 }, { value: 12 }],
    });
  });

  it("reject: both are kept and given back, until somebody writes", () => {
    const group = collide({ type: "reject" }, "one", "other");
    expect(group.readAll()).toEqual([
      ["one", "other"],
      ["one", "other"],
    ]);
    group.put("b", "x", "settled");
    group.exchange();
    expect(group.readAll()).toEqual(["settled", "settled"]);
  });
});

describe("strategies", () => {
  it("belong to the longest beginning of a key that fits, and other keys keep all values", () => {
    const group = new Group("ab", {
      "set/": { type: "merge_function", merge: mergers.union },
      "set/last/": { type: "last_writer_wins" },
    });
    for (const name of "ab") for (const key of ["set/1", "set/last/1", "other"]) group.put(name, key, [name]);
    group.exchange();
    expect(["set/1", "set/last/1", "other"].map((key) => group.read("a", key))).toEqual([
      ["a", "b"],
      ["b"],
      [["a"], ["b"]],
    ]);
  });

  it("are not asked about equal values", () => {
    expect(collide({ type: "reject" }, { n: 1 }, { n: 1 }).readAll()).toEqual([{ n: 1 }, { n: 1 }]);
  });

  it("a merged write wins over a deletion that did not know it", () => {
    const group = new Group("ab", { "": { type: "merge_function", merge: mergers.union } });
    group.put("a", "x", [1]);
    group.exchange();
    group.put("a", "x", [1, 2]);
    group.delete("b", "x");
    group.exchange();
    expect(group.readAll()).toEqual([
      [1, 2],
      [1, 2],
    ]);
  });
});

describe("what replicas exchange", () => {
  it("is what the other does not know, may be lost, and does nothing twice", () => {
    const group = new Group("ab");
    group.put("a", "x", 1);
    group.send("a", "b");
    group.put("a", "y", 1);
    const message = group.send("a", "b");
    expect(message.entries.map(([key]) => key)).toEqual(["x", "y"]);
    expect(group.tell("a", "b", message)).toBe("x,y");
    expect(group.tell("a", "b", message)).toBe("");
    group.tell("b", "a");
    expect(group.send("a", "b").entries).toEqual([]);
  });

  it("a late message brings back nothing that was written over (CF1)", () => {
    const group = new Group("ab");
    group.put("a", "x", "old");
    const late = group.send("a", "b");
    group.put("a", "x", "new");
    group.exchange();
    group.tell("a", "b", late);
    expect(group.read("b")).toBe("new");
  });

  it("a deletion is forgotten when all have it, and no late copy brings the value back (CF4)", () => {
    const group = new Group("abc");
    group.put("a", "x", 1);
    group.exchange();
    const late = group.of("a").save();
    group.delete("a", "x");
    group.tell("a", "b");
    group.tell("b", "a");
    expect(group.of("a").save().entries).toHaveLength(1);
    group.exchange();
    expect(group.names.map((name) => group.of(name).save().entries)).toEqual([[], [], []]);
    group.tell("a", "b", late);
    group.exchange();
    expect(group.readAll()).toEqual(["none", "none", "none"]);
  });

  it("what a life without memory writes waits until it has met all others, and replaces nothing (CF5)", () => {
    const group = new Group("abc", { "": { type: "merge_function", merge: mergers.union } });
    group.put("a", "x", ["a"]);
    group.exchange();
    group.start("b");
    group.put("b", "x", ["b"]);
    group.tell("b", "a");
    group.tell("a", "b");
    expect([group.of("b").hasMetAll, group.read("b"), group.read("a")]).toEqual([false, ["b"], ["a"]]);
    group.restart("b");
    group.exchange();
    expect(group.readAll()).toEqual([
      ["a", "b"],
      ["a", "b"],
      ["a", "b"],
    ]);
  });

  it("a copy that was sent to the life before does not count as met, and brings nothing back (CF5)", () => {
    const group = new Group("ab");
    group.put("a", "x", 1);
    group.start("b");
    group.tell("b", "a");
    const late = group.send("a", "b");
    group.tell("a", "b", late);
    group.delete("a", "x");
    group.exchange();
    group.start("b");
    group.tell("a", "b", late);
    expect([group.of("b").hasMetAll, group.read("b")]).toEqual([false, 1]);
    group.exchange();
    expect(group.readAll()).toEqual(["none", "none"]);
  });

  it("two processes that write as one actor are found out, and nothing is resolved (CF6)", () => {
    const group = new Group("ab");
    const twin = new Group("ab");
    group.put("a", "x", 1);
    twin.put("a", "x", 2);
    group.tell("a", "b");
    expect(group.tell("a", "b", twin.send("a", "b"))).toBe("DUPLICATE_ACTOR");
    expect(group.read("b")).toBe(1);
    twin.put("a", "x", 3);
    twin.tell("a", "b");
    expect(group.tell("b", "a", twin.send("b", "a"))).toBe("DUPLICATE_ACTOR");
  });

  it("clocks do not grow with restarts, and an ended life can say nothing more (CF7)", () => {
    const group = new Group("abc");
    let late = group.send("b", "a");
    for (let life = 2; life <= 30; life += 1) {
      group.put("b", "x", life);
      late = group.send("b", "a");
      group.start("b");
      group.exchange();
    }
    expect(group.of("a").clock).toEqual({ "a#1": 1, "b#": 29, "b#30": 1, "c#1": 1 });
    expect(group.tell("b", "a", late)).toBe("SUPERSEDED");
  });

  it("what an ended life wrote and nobody had heard an heir writes anew, over the same, once (CF8)", () => {
    const group = new Group("abc", { "": { type: "reject" } });
    group.put("b", "x", "both know it");
    group.put("b", "y", "both know it");
    group.exchange();
    const ended = group.of("b");
    ended.put("x", "late", group.nowMs);
    ended.put("z", "late", group.nowMs);
    group.put("a", "y", "later");
    group.start("b");
    group.exchange();
    expect(group.tell("b", "a", ended.messageTo("a"))).toBe("SUPERSEDED");
    expect(group.of("a").inherit(ended.legacyFor("a"), group.nowMs)).toEqual(["x", "z"]);
    expect(group.of("a").inherit(ended.legacyFor("a"), group.nowMs)).toEqual([]);
    group.exchange();
    for (const [key, value] of Object.entries({ x: "late", y: "later", z: "late" }))
      expect(group.readAll(key)).toEqual([value, value, value]);
    const inherited = ended.clock;
    group.delete("c", "z");
    group.exchange();
    ended.put("x", "later still", group.nowMs);
    expect(group.of("a").inherit(ended.legacyFor("a", inherited), group.nowMs)).toEqual(["x"]);
    group.exchange();
    expect(group.readAll("z")).toEqual(["none", "none", "none"]);
  });

  it("a life that ends before it has met all leaves what it wrote, too; who has not met all inherits nothing (CF8)", () => {
    const group = new Group("abc");
    const ended = group.start("b");
    ended.put("x", "early", group.nowMs);
    const heir = group.start("a");
    expect(heir.inherit(ended.legacyFor("a"), group.nowMs)).toBeNull();
    group.start("b");
    group.exchange();
    expect(heir.inherit(ended.legacyFor("a"), group.nowMs)).toEqual(["x"]);
    group.exchange();
    expect(group.readAll()).toEqual(["early", "early", "early"]);
  });

  it("only members are listened to", () => {
    const group = new Group("ab");
    expect(group.tell("a", "b", { ...group.send("a", "b"), from: "z" })).toBe("UNKNOWN_REPLICA");
  });
});

it.each(["plain", "in a map"])("a counter keeps what a member counts right after a restart: %s", (shape) => {
  const isMap = shape !== "plain";
  const group = new Group("abc", {
    "": { type: "merge_function", merge: isMap ? mapOf(mergers.counter) : mergers.counter },
  });
  const counterIn = (value: unknown) => {
    if (value === "none") return undefined;
    return (isMap ? (value as { visits: Counter }).visits : value) as Counter;
  };
  const add = (change: number): void => {
    const visits = addToCounter(counterIn(group.read("a")), "a", change);
    group.put("a", "x", isMap ? { visits } : visits);
  };
  add(10);
  group.exchange();
  group.start("a");
  add(3);
  group.tell("a", "b");
  group.tell("b", "a");
  add(-1);
  group.exchange();
  add(5);
  group.exchange();
  expect(group.readAll().map((value) => counterTotal(counterIn(value)))).toEqual([17, 17, 17]);
});
