/** What the locks decide, case by case: the rows of the seed's table of locks, its limits, and each invariant LK1 to LK9. */
import { describe, expect, it } from "vitest";
import { Locks } from "./kit.js";

const granted = (name: string, token: number, mode = "write") => ({
  type: "lock.granted",
  owner: "main",
  id: expect.any(Number) as number,
  locks: [{ name, mode, token }],
});

describe("the seed's states of a lock", () => {
  it("unlocked: resource available → locked (on acquire)", () => {
    const locks = new Locks();
    expect(locks.see("x")).toBe(" | ");
    expect(locks.acquire("a", "x")).toEqual(granted("x", 1));
    expect(locks.see("x")).toBe("a | ");
  });

  it("locked: held by owner → released, expired", () => {
    const locks = new Locks();
    const token = locks.hold("a", "x");
    expect(locks.release("a", { name: "x", token })).toEqual({ type: "lock.released", freed: ["x"] });
    locks.hold("b", "x");
    locks.leave("b");
    expect(locks.see("x")).toBe(" | ");
  });

  it("queued: waiting in FIFO queue → locked (on release)", () => {
    const locks = new Locks();
    const token = locks.hold("a", "x");
    expect(locks.acquire("b", "x")).toMatchObject({
      type: "lock.queued",
      blocker: { lock: "x", lease: "a", caller: "node.a", isHolder: true },
    });
    locks.acquire("c", "x");
    expect(locks.see("x")).toBe("a | b,c");
    locks.release("a", { name: "x", token });
    expect(locks.see("x")).toBe("b | c");
    expect(locks.told("b")).toEqual([granted("x", 2)]);
    expect(locks.told("c")).toEqual([]);
  });

  it("expired: lease timeout exceeded → unlocked, after the lock delay", () => {
    const locks = new Locks({ lockDelayMs: 500 });
    locks.hold("a", "x");
    locks.leave("a");
    expect(locks.describe("x").holders).toMatchObject([{ lease: "a", isExpired: true }]);
    expect(locks.acquire("b", "x", 0)).toMatchObject({ type: "lock.busy", blocker: { lease: "a" } });
    locks.acquire("b", "x");
    locks.pass(499);
    expect(locks.told("b")).toEqual([]);
    locks.pass(1);
    expect(locks.told("b")).toEqual([granted("x", 2)]);
  });

  it("released: explicitly released → unlocked, and nothing is left of it", () => {
    const locks = new Locks();
    locks.release("a", { name: "x", token: locks.hold("a", "x") });
    expect(locks.tables.names).toEqual([]);
    expect(locks.acquire("b", "x", 0)).toEqual(granted("x", 2));
  });
});

describe("the seed's limits", () => {
  it("max concurrent locks: 256; held or waited for, and the refusal names the limit", () => {
    const locks = new Locks({ locksMax: 256 });
    for (let each = 0; each < 256; each += 1) locks.hold("a", `x${each}`);
    expect(locks.decide("b", acquire("y"))).toMatchObject({
      refusal: { code: "TOO_MANY_LOCKS", message: expect.stringContaining("256 locks") as string },
    });
    expect(locks.acquire("b", "x0 y")).toBe("TOO_MANY_LOCKS");
    expect(locks.acquire("b", "x0")).toMatchObject({ type: "lock.queued" });
  });

  it("max lock queue: 64; the refusal names the limit", () => {
    const locks = new Locks({ queueMax: 64 });
    locks.hold("a", "x");
    for (let each = 0; each < 64; each += 1) locks.acquire(`b/${each}`, "x");
    expect(locks.decide("c", acquire("x"))).toMatchObject({
      refusal: { code: "QUEUE_FULL", message: expect.stringContaining("x has the maximum of 64 waiters") as string },
    });
  });

  it("are options", () => {
    const locks = new Locks({ locksMax: 1, queueMax: 1 });
    locks.hold("a", "x");
    locks.acquire("b", "x");
    expect(locks.acquire("c", "x")).toBe("QUEUE_FULL");
    expect(locks.acquire("c", "y")).toBe("TOO_MANY_LOCKS");
  });
});

function acquire(name: string) {
  return { type: "lock.acquire", owner: "o", id: 0, locks: [{ name, mode: "write" }], timeoutMs: null } as const;
}

describe("who may have a lock", () => {
  it("LK1: many readers or one writer", () => {
    const locks = new Locks();
    const tokens = ["a", "b"].map((who) => ({ who, token: locks.hold(who, "x:read") }));
    locks.acquire("c", "x");
    expect(locks.see("x")).toBe("a,b | c");
    for (const { who, token } of tokens) locks.release(who, { name: "x", token });
    expect(locks.see("x")).toBe("c | ");
    expect(locks.acquire("d", "x:read", 0)).toMatchObject({ type: "lock.busy" });
  });

  it("LK2: a reader waits behind a waiting writer, and those behind a writer read together", () => {
    const locks = new Locks();
    const first = locks.hold("a", "x:read");
    locks.acquire("b", "x");
    for (const who of ["c", "d"]) locks.acquire(who, "x:read");
    locks.acquire("e", "x");
    expect(locks.see("x")).toBe("a | b,c,d,e");
    locks.release("a", { name: "x", token: first });
    expect(locks.see("x")).toBe("b | c,d,e");
    locks.leave("b");
    expect(locks.see("x")).toBe("c,d | e");
  });

  it("LK3: tokens grow with each grant, over all locks", () => {
    const locks = new Locks();
    const tokens = ["x", "y", "x", "y"].map((name, place) => {
      const token = locks.hold(`a/${place}`, name);
      locks.release(`a/${place}`, { name, token });
      return token;
    });
    expect(tokens).toEqual([1, 2, 3, 4]);
  });

  it("LK4: its owner gets it again by the same token, also past those who wait, and releases it as often", () => {
    const locks = new Locks();
    const token = locks.hold("a", "x");
    locks.acquire("b", "x");
    expect(locks.hold("a", "x")).toBe(token);
    expect(locks.acquire("a", "x:read")).toEqual(granted("x", token));
    for (const freed of [[], [], ["x"]]) {
      expect(locks.release("a", { name: "x", token })).toEqual({ type: "lock.released", freed });
    }
    expect(locks.see("x")).toBe("b | ");
  });

  it("LK4: another owner of the same client waits", () => {
    const locks = new Locks();
    locks.hold("a", "x");
    expect(locks.acquire("a/other", "x", 0)).toMatchObject({ type: "lock.busy" });
  });

  it("LK6: no upgrade from read to write, also for the only reader; write to read is allowed", () => {
    const locks = new Locks();
    locks.hold("a", "x:read");
    expect(locks.acquire("a", "x")).toBe("UPGRADE");
    expect(locks.acquire("a", "y x")).toBe("UPGRADE");
    const token = locks.hold("a", "y");
    locks.acquire("b", "y:read");
    expect(locks.downgrade("a", { name: "y", token })).toEqual({ type: "lock.downgraded" });
    expect(locks.see("y")).toBe("a,b | ");
  });

  it("LK6: no downgrade while a part of the owner counts on writing", () => {
    const locks = new Locks();
    const token = locks.hold("a", "x");
    locks.hold("a", "x");
    expect(locks.downgrade("a", { name: "x", token })).toBe("WRITE_IN_USE");
    locks.release("a", { name: "x", token });
    locks.hold("b", "y");
    locks.acquire("a", "x y");
    expect(locks.downgrade("a", { name: "x", token })).toBe("WRITE_IN_USE");
  });
});

describe("LK5: a release by", () => {
  const locks = new Locks();
  const stale = locks.hold("a", "x");
  locks.release("a", { name: "x", token: stale });
  const token = locks.hold("b", "x");

  it.each([
    ["a token that has ended", "a", stale, "STALE_TOKEN", "granted again with token 2 to node.b (main)"],
    ["another owner's token", "a", token, "FOREIGN_TOKEN", "only that owner can release it"],
    ["the holder's own earlier token", "b", stale, "STALE_TOKEN", "write nothing under it"],
    ["a token that nobody has", "a", 99, "UNKNOWN_TOKEN", "acquire it again"],
  ])("%s is refused", (_, lease, wrong, code, message) => {
    const request = { type: "lock.release", owner: "main", locks: [{ name: "x", token: wrong }] } as const;
    expect(locks.decide(lease, request)).toMatchObject({
      refusal: { code, message: expect.stringContaining(message) as string },
    });
    expect(locks.see("x")).toBe("b | ");
  });

  it("several tokens releases all or none", () => {
    const other = locks.hold("b", "y");
    const both = [
      { name: "y", token: other },
      { name: "x", token: stale },
    ];
    expect(locks.release("b", ...both)).toBe("STALE_TOKEN");
    expect(locks.see("y")).toBe("b | ");
    expect(locks.release("b", { name: "y", token: other }, { name: "y", token: other })).toBe("UNKNOWN_TOKEN");
    expect(locks.see("y")).toBe("b | ");
  });
});

describe("a wait", () => {
  it("of no time is no wait", () => {
    const locks = new Locks();
    locks.hold("a", "x");
    expect(locks.acquire("b", "x", 0)).toMatchObject({ type: "lock.busy", blocker: { lease: "a", lock: "x" } });
    expect(locks.see("x")).toBe("a | ");
  });

  it("LK7: ends when its time is over, says for whom it waited, and lets those behind it go on", () => {
    const locks = new Locks();
    locks.hold("a", "x:read");
    locks.acquire("b", "x", 100);
    locks.acquire("c", "x:read");
    locks.pass(100);
    const message = "waited 100 ms for x: node.a (main) has held x for 100 ms";
    expect(locks.told("b")).toMatchObject([{ type: "lock.withdrawn", owner: "main", reason: "timeout", message }]);
    expect(locks.see("x")).toBe("a,c | ");
  });

  it("LK7: that was cancelled lets those behind it go on; to cancel it late changes nothing", () => {
    const locks = new Locks();
    locks.hold("a", "x:read");
    locks.acquire("b", "x", 100);
    expect(locks.cancel("b", 77)).toEqual({ type: "lock.cancelled", wasWaiting: false });
    expect(locks.cancel("b")).toEqual({ type: "lock.cancelled", wasWaiting: true });
    expect(locks.cancel("b")).toEqual({ type: "lock.cancelled", wasWaiting: false });
    expect([locks.alarms, locks.told("b")]).toEqual([[], []]);
  });

  it("that was granted has no alarm, and one that rings late wakes nobody", () => {
    const locks = new Locks();
    locks.hold("a", "x");
    locks.acquire("b", "x", 100);
    const [alarm = ""] = locks.alarms;
    locks.leave("a");
    expect(locks.alarms).toEqual([]);
    locks.ring(alarm);
    expect(locks.see("x")).toBe("b | ");
  });

  it("is its owner's only one", () => {
    const locks = new Locks();
    locks.hold("a", "x");
    locks.acquire("b", "x");
    expect(locks.acquire("b", "y")).toBe("ALREADY_WAITING");
  });
});

describe("several locks at once", () => {
  it("are granted together, sorted by name, by one token; nothing is held while others are missing", () => {
    const locks = new Locks();
    const token = locks.hold("a", "x");
    locks.acquire("b", "y x");
    expect(locks.see("y")).toBe(" | b");
    expect(locks.describe("y").queue).toMatchObject([{ blocker: { lock: "x", lease: "a" } }]);
    locks.release("a", { name: "x", token });
    const mode = "write";
    expect(locks.told("b")).toMatchObject([
      {
        locks: [
          { name: "x", mode, token: 2 },
          { name: "y", mode, token: 2 },
        ],
      },
    ]);
  });

  it("LK2: are not overtaken", () => {
    const locks = new Locks();
    locks.hold("a", "x");
    locks.acquire("b", "x y");
    locks.acquire("c", "y");
    expect(locks.see("y")).toBe(" | b,c");
  });

  it("never block each other, whatever the order in which they are named", () => {
    const locks = new Locks();
    locks.acquire("a", "x y");
    locks.acquire("b", "y x");
    locks.leave("a");
    expect([locks.see("x"), locks.see("y")]).toEqual(["b | ", "b | "]);
  });

  it("count once each, as a writer's if wanted as both", () => {
    const locks = new Locks();
    expect(locks.acquire("a", "x:read x x:read")).toEqual(granted("x", 1));
  });

  it.each([
    ["none", []],
    ["one without a name", [{ name: "", mode: "write" }]],
    ["one with a name too long", [{ name: "x".repeat(513), mode: "write" }]],
  ] as const)("are refused if they are %s", (_, wrong) => {
    const request = { type: "lock.acquire", owner: "o", id: 1, locks: wrong, timeoutMs: null } as const;
    expect(new Locks().ask("a", request)).toBe("INVALID_LOCKS");
  });
});

describe("LK8: a deadlock", () => {
  function crossed(victim: "requester" | "youngest"): Locks {
    const locks = new Locks({ victim });
    locks.hold("a", "x");
    locks.pass(5);
    locks.hold("b", "y");
    return locks;
  }

  it("is refused to who asks last, and its cycle is named", () => {
    const locks = crossed("requester");
    locks.acquire("a", "y");
    expect(locks.decide("b", acquireAs("main", "x"))).toMatchObject({
      refusal: {
        code: "DEADLOCK",
        message: expect.stringContaining("node.b (main) → x → node.a (main) → y → node.b (main)") as string,
      },
    });
    expect(locks.see("y")).toBe("b | a");
  });

  it("ends the wait of the youngest, if so chosen: whoever began last to hold", () => {
    const locks = crossed("youngest");
    locks.acquire("b", "x");
    expect(locks.acquire("a", "y")).toMatchObject({ type: "lock.queued" });
    expect(locks.told("b")).toMatchObject([
      { type: "lock.withdrawn", reason: "deadlock", message: expect.stringContaining("→ x →") as string },
    ]);
    expect([locks.see("x"), locks.see("y")]).toEqual(["a | ", "b | a"]);
  });

  it("ends the wait of who asks, if that is the youngest", () => {
    const locks = crossed("youngest");
    locks.acquire("a", "y");
    expect(locks.acquire("b", "x")).toBe("DEADLOCK");
  });

  it("is found over a waiting writer, which holds nothing", () => {
    const locks = new Locks();
    locks.hold("a", "x");
    locks.hold("c", "y:read");
    locks.acquire("b", "x y");
    expect(locks.acquire("a", "y:read")).toBe("DEADLOCK");
  });

  it("is found when a lock is given back for which its owner waits together with others", () => {
    const locks = new Locks();
    const token = locks.hold("x", "a");
    locks.hold("x", "c");
    locks.hold("z", "b");
    locks.acquire("y", "a c");
    locks.acquire("x", "a b");
    locks.release("x", { name: "a", token });
    expect(locks.told("x")).toMatchObject([{ type: "lock.withdrawn", reason: "deadlock" }]);
  });
});

function acquireAs(owner: string, name: string) {
  return { ...acquire(name), owner };
}

describe("LK9: a lease that ends", () => {
  it("gives back all that its owners held and waited for, at once", () => {
    const locks = new Locks();
    for (const who of ["a", "a/2", "a/3"]) locks.hold(who, `${who} x:read`);
    locks.hold("b", "y");
    locks.acquire("a", "y", 1_000);
    locks.acquire("c", "y");
    locks.leave("a");
    expect(locks.see("y")).toBe("b | c");
    locks.leave("b");
    locks.leave("c");
    expect([locks.tables.names, locks.alarms]).toEqual([[], []]);
  });
});

describe("the list of locks", () => {
  it("has those in use by prefix, as many as wanted", () => {
    const locks = new Locks();
    for (const name of ["stock/1", "stock/2", "other"]) locks.hold("a", name);
    const list = { type: "lock.list", prefix: "stock/", limit: 1 } as const;
    expect(locks.ask("b", list)).toEqual({ type: "lock.listed", names: ["stock/1"], total: 2 });
  });
});
