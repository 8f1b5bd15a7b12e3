/** The checker on hand-made records. `net.a` sends through the relay `net` to `net.b` or to a pool, each in its own process. */
import { expect, test } from "vitest";
import { violationsOf } from "./checks.js";
import type { Disturbance, DropLine, Life, Truth } from "./truth.js";

class Story {
  readonly truth: Truth = {
    commandTimeoutMs: 30_000,
    places: [
      { path: "net", kind: "relay", processes: ["net"] },
      { path: "net.a", kind: "machine", processes: ["net.a"] },
      { path: "net.b", kind: "machine", processes: ["net.b"] },
      { path: "net.pool", kind: "pool", processes: ["net.pool.x", "net.pool.y"] },
    ],
    lives: [],
    sent: [],
    applications: [],
    disturbances: [],
    lines: [],
  };

  constructor() {
    for (const path of ["net", "net.a", "net.b", "net.pool.x", "net.pool.y"]) this.#start(path, -60_000);
  }

  sends(atMs: number, target = "net.b"): this {
    this.truth.sent.push({ id: this.truth.sent.length, sender: this.#latest("net.a"), target, atMs });
    return this;
  }

  applies(id: number, atMs: number, path = "net.b"): this {
    this.truth.applications.push({ id, receiver: this.#latest(path), atMs });
    return this;
  }

  restarts(path: string, end: Life["end"], atMs: number, downMs = 2_000): this {
    Object.assign(this.#latest(path), { end, leavingMs: atMs, endMs: atMs });
    this.#start(path, atMs + downMs);
    return this;
  }

  suffers(kind: Disturbance["kind"], victim: string, fromMs: number, untilMs: number): this {
    this.truth.disturbances.push({ kind, victims: [victim], fromMs, untilMs });
    return this;
  }

  logs(count: number, fields: Partial<DropLine> = {}): this {
    const line = { path: "net.a", target: "net.b", type: "item", level: "warn", text: "it may have arrived" };
    this.truth.lines.push({ ...line, count, process: "net.a", atMs: 40_000, ...fields });
    return this;
  }

  #start(path: string, readyMs: number): void {
    const place = path.startsWith("net.pool") ? "net.pool" : path;
    this.truth.lives.push({ place, path, process: path, readyMs, leavingMs: Infinity, endMs: Infinity, end: null });
  }

  #latest(path: string): Life {
    return this.truth.lives.findLast((life) => life.path === path) as Life;
  }
}

const sent = (atMs = 0, target = "net.b"): Story => new Story().sends(atMs, target);
const twoForPool = (): Story => sent(0, "net.pool").sends(1, "net.pool");
const lostInOutage = (): Story => sent().suffers("outage", "net.a", 0, 35_000);
const lostInKill = (path: string): Story => sent().restarts(path, "killed", 5);

test.each<[string, Story]>([
  ["events that arrive in order", sent().sends(1).applies(0, 5).applies(1, 6)],
  [
    "events that overtake each other at two members",
    twoForPool().applies(1, 5, "net.pool.x").applies(0, 6, "net.pool.y"),
  ],
  [
    "a loss that a slow line has delayed until a long stop",
    sent().suffers("slowLine", "", 0, 9_000).restarts("net.b", "stopped", 400, 40_000).logs(1),
  ],
  ["a logged loss in a long outage", lostInOutage().logs(1)],
  ["a logged loss at a killed receiver", lostInKill("net.b").logs(1, { unknownCount: 1 })],
  ["a lower bound for a killed relay", sent().sends(1).restarts("net", "killed", 5).logs(1, { isLowerBound: true })],
  ["a silent loss in a killed sender", lostInKill("net.a")],
  ["a loss whose line died with the sender", lostInOutage().restarts("net.a", "killed", 50_000)],
  ["an event of unknown fate that was applied", sent().applies(0, 5).logs(1, { unknownCount: 1 })],
  [
    "a logged loss at a sender's stop in an outage",
    sent().suffers("outage", "net.a", 0, 9_000).restarts("net.a", "stopped", 2_000).logs(1),
  ],
  [
    "a loss to a kill that a partition hides",
    sent(3_000).suffers("partition", "net.b", 0, 9_000).restarts("net.b", "killed", 1_000).logs(1),
  ],
  [
    "a line at the level info while both ends stop in an outage",
    sent()
      .suffers("outage", "net.a", 0, 9_000)
      .restarts("net.b", "stopped", 5)
      .restarts("net.a", "stopped", 5)
      .logs(1, { level: "info", atMs: 5 }),
  ],
  ["a batch that is worked off slowly", sent().sends(1).applies(0, 20_000).applies(1, 40_000)],
])("the checker accepts %s", (_, { truth }) => {
  expect(violationsOf(truth)).toEqual([]);
});

test.each<[string, string, Story]>([
  ["at-most-once", "a double", sent().applies(0, 5).applies(0, 6)],
  [
    "at-most-once",
    "a double at two members",
    sent(0, "net.pool").applies(0, 5, "net.pool.x").applies(0, 6, "net.pool.y"),
  ],
  ["at-most-once", "a wrong receiver", sent().applies(0, 5, "net.pool.x")],
  ["in-order", "a reorder", sent().sends(1).applies(1, 5).applies(0, 6)],
  [
    "in-order",
    "a reorder across the receiver's restart",
    sent().sends(1).applies(1, 5).restarts("net.b", "stopped", 6).applies(0, 3_000),
  ],
  ["in-order", "a reorder at one member", twoForPool().applies(1, 5, "net.pool.x").applies(0, 6, "net.pool.x")],
  ["no-loss", "a loss without a fault", sent().logs(1)],
  ["no-loss", "a loss in a short outage", sent().suffers("outage", "net.a", 0, 20_000).logs(1)],
  ["no-loss", "a loss in an outage off the route", sent().suffers("outage", "net.pool.x", 0, 35_000).logs(1)],
  [
    "no-loss",
    "a loss before the end of the wait",
    sent().sends(1).suffers("slowReceiver", "net.b", 0, 60_000).applies(1, 9_000).logs(1),
  ],
  ["no-loss", "a loss long before a kill", sent().restarts("net.b", "killed", 1_000).logs(1)],
  ["kill-loses-little", "a loss long after a kill", sent(4_000).restarts("net.b", "killed", 0).logs(1)],
  ["stop-loses-nothing", "a loss at a receiver's stop", sent().restarts("net.b", "stopped", 5).logs(1)],
  [
    "stop-loses-nothing",
    "a loss while both ends stop",
    sent().restarts("net.b", "stopped", 5).restarts("net.a", "stopped", 5).logs(1, { level: "info", atMs: 5 }),
  ],
  ["stop-loses-nothing", "a loss at a relay's stop", sent().restarts("net", "stopped", 5).logs(1)],
  [
    "stop-loses-nothing",
    "a loss at a sender's stop on a slow line",
    sent().suffers("slowLine", "", 0, 9_000).restarts("net.a", "stopped", 1_000).logs(1),
  ],
  [
    "bounded-wait",
    "a late event of a growing backlog",
    sent()
      .sends(1)
      .sends(19_000)
      .sends(19_001)
      .sends(39_000)
      .sends(39_001)
      .suffers("slowReceiver", "net.b", 0, 100_000)
      .applies(0, 20_000)
      .applies(1, 40_000)
      .logs(4),
  ],
  ["bounded-wait", "a late event", sent().applies(0, 32_000)],
  ["bounded-wait", "an old event after a long stall", sent().suffers("stall", "net.b", 0, 45_000).applies(0, 45_000)],
  ["no-silent-loss", "a silent loss", lostInOutage()],
  ["no-silent-loss", "a silent loss at a killed relay", lostInKill("net")],
  ["no-silent-loss", "a count that is too low", lostInOutage().sends(1).logs(1)],
  [
    "no-silent-loss",
    "a loss after the last lower bound",
    lostInOutage().logs(1, { unknownCount: 1, isLowerBound: true, atMs: -1 }),
  ],
  ["no-false-drop", "a drop that was applied", sent().logs(1).applies(0, 5)],
  ["no-false-drop", "a loss that is counted twice", lostInOutage().logs(1).logs(1)],
  [
    "drop-warns",
    "a stopping sender's loss at the level info",
    lostInOutage().restarts("net.a", "stopped", 5).logs(1, { level: "info", atMs: 5 }),
  ],
  ["drop-warns", "an unknown fate that the text hides", lostInOutage().logs(1, { unknownCount: 1, text: "dropped" })],
])("the rule %s finds %s", (rule, _, { truth }) => {
  expect(violationsOf(truth).map((violation) => violation.rule)).toEqual([rule]);
});
