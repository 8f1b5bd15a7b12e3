/** A parent tells a trial of its program, which only one autonomous child hears, from a real successor. */
import { describe, expect, test } from "vitest";
import { createMachine } from "xstate";
import type { Node } from "../../../../src/index.js";
import { Fleet, type Options } from "../fleet-kit.js";

const SITE = { autonomous: true, commands: { ping: () => "pong" } };
const HOUR_MS = 3_600_000;

/** How the node has ended, or null. */
const endOf = (node: Node): Promise<unknown> => Promise.race([node.ended, Promise.resolve(null)]);

async function office(options: Options = {}) {
  const fleet = new Fleet();
  const hq = fleet.node("hq", options);
  const [s1, s2] = [fleet.node("hq.s1", SITE), fleet.node("hq.s2", SITE)];
  await fleet.run(20_000);
  const ping = (root: Node, id: string): Promise<unknown> => fleet.settle(root.command(id, "ping"));
  return { fleet, hq, s1, s2, ping };
}

describe("a trial at a site", () => {
  test.each([0, HOUR_MS])("with a clock that is %i ms ahead leaves the root and its epoch alone", async (skewMs) => {
    const { fleet, hq, s2, ping } = await office();
    const { epoch } = hq;
    const dropped: unknown[] = [];
    hq.on("message.dropped", (drop) => dropped.push(drop));
    const trial = fleet.node("hq", {}, { skewMs });
    fleet.cut([trial], [hq, s2]);
    await fleet.run(30_000);
    expect(await ping(trial, "s1")).toBe("pong");
    fleet.host(trial).kill();
    await fleet.run(40_000);
    expect([await ping(hq, "s1"), await ping(hq, "s2")]).toEqual(["pong", "pong"]);
    expect(hq.epoch).toEqual(epoch);
    expect(dropped).toContainEqual({ sender: "s1", reason: "an autonomous child obeys another parent" });
  });

  test("does not end a root that the site has never joined", async () => {
    const { fleet, hq, s1, s2, ping } = await office();
    const [trial, s3] = [fleet.node("hq"), fleet.node("hq.s3", SITE)];
    fleet.cut([trial, s3], [hq, s1, s2]);
    await fleet.run();
    fleet.world.heal();
    fleet.cut([trial], [hq, s1, s2]);
    // A root with a missing child calls all children.
    fleet.host(s2).kill();
    await fleet.run(120_000);
    fleet.host(trial).kill();
    await fleet.run(40_000);
    expect(await ping(hq, "s3")).toBe("pong");
  });

  test("does not end a region, or the root above it", async () => {
    const fleet = new Fleet();
    const real = [fleet.node("hq"), fleet.node("hq.west")] as const;
    fleet.node("hq.west.s1", SITE);
    await fleet.run(20_000);
    const trial = [fleet.node("hq"), fleet.node("hq.west")] as const;
    fleet.cut(trial, real);
    await fleet.run(10_000);
    expect(await fleet.settle(trial[0].command("west.s1", "ping"))).toBe("pong");
    for (const node of trial) fleet.host(node).kill();
    await fleet.run(40_000);
    expect(await fleet.settle(real[0].command("west.s1", "ping"))).toBe("pong");
  });

  test("that was started again and again does not turn a starting root away", async () => {
    const fleet = new Fleet();
    fleet.node("hq.s1", SITE);
    const trials: Node[] = [];
    for (let count = 0; count < 4; count++) {
      trials.push(fleet.node("hq"));
      await fleet.run(6_000);
    }
    const hq = fleet.node("hq");
    fleet.cut([hq], trials);
    await fleet.run();
    for (const trial of trials) fleet.host(trial).kill();
    await fleet.run(40_000);
    expect(await fleet.settle(hq.command("s1", "ping"))).toBe("pong");
  });

  test("does not keep a later successor from the site", async () => {
    const { fleet, hq, s2, ping } = await office();
    const trial = fleet.node("hq", {}, { skewMs: HOUR_MS });
    fleet.cut([trial], [hq, s2]);
    await fleet.run();
    fleet.host(trial).kill();
    await fleet.run(40_000);
    const successor = fleet.node("hq");
    await fleet.run(40_000);
    expect(await endOf(hq)).toBe("shutdown");
    expect([await ping(successor, "s1"), await ping(successor, "s2")]).toEqual(["pong", "pong"]);
  });
});

describe.each([
  ["only sites", {}],
  ["sites and a child in its process", { children: [{ id: "desk", machine: createMachine({}) }] }],
])("a root with %s", (_, options) => {
  test.for([
    { handoverMs: 30_000, end: "shutdown" },
    { handoverMs: 0, end: "fenced" },
  ])("gives way at once to a successor with handoverMs $handoverMs", async ({ handoverMs, end }) => {
    const { fleet, hq, ping } = await office(options);
    const successor = fleet.node("hq", { ...options, handoverMs });
    await fleet.run(500);
    expect(await endOf(hq)).toBe(end);
    expect(await ping(successor, "s1")).toBe("pong");
  });

  test("gives way as soon as it meets a successor that started while it was cut off", async () => {
    const { fleet, hq, s1, s2, ping } = await office(options);
    const successor = fleet.node("hq", options);
    fleet.cut([hq], [successor, s1, s2]);
    await fleet.run(6_000);
    fleet.world.heal();
    await fleet.run(3_000);
    expect(await endOf(hq)).toBe("fenced");
    expect(await ping(successor, "s1")).toBe("pong");
  });
});

test("a root whose clock is behind still takes an epoch above the one that its sites have seen", async () => {
  const { fleet, hq, ping } = await office();
  fleet.host(hq).kill();
  const successor = fleet.node("hq", {}, { skewMs: -HOUR_MS });
  await fleet.run(20_000);
  expect(Number(successor.epoch)).toBeGreaterThan(Number(hq.epoch));
  expect(await ping(successor, "s1")).toBe("pong");
});

test("sites still end the fight of two roots that are restarted in turn", async () => {
  const { fleet, hq } = await office();
  const roots = [hq];
  for (let count = 0; count < 16; count++) {
    roots.push(fleet.node("hq"));
    await fleet.run(6_000);
  }
  const ends = await Promise.all(roots.map(endOf));
  expect(ends.filter((end) => end === null)).toHaveLength(1);
  expect(ends.at(-1)).toBe("duplicatePath");
});
