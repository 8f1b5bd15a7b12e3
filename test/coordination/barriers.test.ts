/** Barriers between nodes of a tree, in virtual time. */
import { expect, test } from "vitest";
import { barriers } from "../../src/services.js";
import { ENGINES } from "./engines.js";
import { hostedTree } from "./kit.js";

test.for(ENGINES)("$name: all go on together, again and again, the last one to come too", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const nodes = [shop, a, b];
  const opened = await world.settle(
    Promise.all(nodes.map((node) => barriers(node).open("loaded", { participants: nodes.length }))),
  );
  const generations: number[] = [];
  for (let round = 0; round < 3; round++) {
    const passed: string[] = [];
    const [last, ...first] = opened.map((barrier, place) => async () => {
      const { generation } = await barrier.arrive();
      passed.push(String(place));
      return generation;
    });
    const waiting = first.map((arrive) => arrive());
    await world.run(1_000);
    expect(passed).toEqual([]);
    const ends = await world.settle(Promise.all([last?.(), ...waiting]));
    expect(new Set(ends).size).toBe(1);
    generations.push(ends[0] ?? 0);
  }
  expect(generations).toEqual([...new Set(generations)].toSorted((one, other) => one - other));
  for (const barrier of opened) barrier.close();
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: a part is enough if that was said; a barrier breaks in time, or when a participant has died, and says who is missing",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const open = (name: string, options: object) =>
      world.settle(Promise.all([a, b].map((node) => barriers(node).open(name, { participants: 3, ...options }))));
    const part = await open("part", { threshold: { count: 2 } });
    const passages = await world.settle(Promise.all(part.map((barrier) => barrier.arrive())));
    expect(passages).toMatchObject([{ arrived: 2, expected: 3, late: false }, {}]);

    const [timed] = await open("timed", { timeoutMs: 2_000 });
    expect(await world.failure(timed?.arrive() ?? Promise.resolve())).toMatchObject({
      code: "BARRIER_BROKEN",
      reason: "timeout",
      generation: expect.any(Number),
      message: expect.stringContaining("1 of 3 arrived within 2000 ms"),
    });

    const mortal = await open("mortal", { timeoutMs: null });
    const left = world.failure(mortal[0]?.arrive() ?? Promise.resolve());
    mortal[1]?.arrive().catch(() => {});
    await world.run(500);
    world.kill(b);
    expect(await left).toMatchObject({ reason: "crash" });
    await world.end(a);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a double barrier is entered and left together; one below another waits for it",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const both = await world.settle(
      Promise.all([a, b].map((node) => barriers(node).open("job", { participants: 2, isDouble: true }))),
    );
    expect(await world.failure(both[0]?.leave() ?? Promise.resolve())).toMatchObject({ reason: "WRONG_GATE" });
    await world.settle(Promise.all(both.map((barrier) => barrier.enter())));
    await world.settle(Promise.all(both.map((barrier) => barrier.leave())));

    await world.settle(barriers(shop).open("all", { participants: ["left", "right"] }));
    const [left, right] = await world.settle(
      Promise.all([
        barriers(a).open("left", { participants: 1, parent: "all" }),
        barriers(b).open("right", { participants: 1, parent: "all" }),
      ]),
    );
    let isThrough = false;
    const first = left.arrive().then(() => (isThrough = true));
    await world.run(1_000);
    expect(isThrough).toBe(false);
    await world.settle(Promise.all([first, right.arrive()]));
    for (const barrier of [...both, left, right]) barrier.close();
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)("$name: a share is enough, or whoever is there in time; who is late knows it", async (engine) => {
  const { world, a } = await hostedTree({ engine });
  const share = await world.settle(barriers(a).open("share", { participants: 4, threshold: { fraction: 0.75 } }));
  await world.settle(Promise.all(["p", "q", "r"].map((participant) => share.arrive({ participant }))));
  expect(await world.settle(share.arrive({ participant: "s" }))).toMatchObject({ late: true });
  const timed = await world.settle(barriers(a).open("timed", { participants: 2, onTimeout: "release" }));
  const sinceMs = world.nowMs;
  expect(await world.settle(timed.arrive())).toMatchObject({ arrived: 1, expected: 2 });
  expect(world.nowMs - sinceMs).toBeCloseTo(30_000, -3);
});

test.for(ENGINES)("$name: participants come and go, and one that has died is not waited for", async (engine) => {
  const { world, a, b } = await hostedTree({ engine });
  const options = { participants: ["shop.a"], onCrash: "shrink", timeoutMs: null } as const;
  const first = await world.settle(barriers(a).open("team", options));
  const second = await world.settle(barriers(b).open("team", options));
  await world.settle(Promise.all([second.add("shop.b"), first.add("guest")]));
  const both = Promise.all([first.arrive(), second.arrive()]);
  await world.run(1_000);
  expect(await world.settle(first.describe())).toMatchObject({ missing: ["guest"] });
  await world.settle(first.drop("guest"));
  expect(await world.settle(both)).toMatchObject([{ expected: 2 }, { expected: 2 }]);
  world.kill(b);
  expect(await world.settle(first.arrive())).toMatchObject({ arrived: 1, expected: 1 });
});

// Nobody told it of the release any more: it waited until its lease was lost, or for ever.
test("who waits at a barrier that is closed, or arrives there, is told so", async () => {
  const { world, a } = await hostedTree();
  const barrier = await world.settle(barriers(a).open("x", { participants: 2 }));
  const waiting = barrier.arrive();
  await world.run(100);
  barrier.close();
  expect(await world.failure(waiting)).toMatchObject({ code: "WRONG_STATE" });
  expect(await world.failure(barrier.arrive())).toMatchObject({ code: "WRONG_STATE" });
});
