import { describe, expect, test } from "vitest";
import { createNode, type Node, type StartContext } from "../../../src/index.js";
import { World } from "../node/kit.js";

/** Starts a supervisor whose children take the given times to stop. */
async function supervisorOf(stopsMs: readonly number[]) {
  const world = new World();
  const ends: string[] = [];
  const children = stopsMs.map((stopMs, place) => {
    const start = async ({ id, path, transport, clock, random }: StartContext) => {
      const node = createNode({ path, transport, clock, random });
      await node.start();
      let end = (_how: string): void => {};
      const exited = new Promise<string>((resolve) => (end = resolve)).then(async (how) => {
        ends.push(`${id} ${how}`);
        await node.stop({ timeoutMs: 1 });
        return { kind: "shutdown" as const, reason: how };
      });
      const stop = () => void (stopMs < Infinity && clock.setTimeout(() => end("stopped"), stopMs));
      return { exited, stop, kill: () => end("killed") };
    };
    return { id: `c${place}`, start: { start }, shutdown: "infinity" as const };
  });
  const shop = world.node({ path: "shop", children, onFailed: "end" });
  await shop.start();
  await world.until(() => shop.state === "SYNCHRONIZED", "the tree is up");
  return { world, shop, ends };
}

describe.for<[string, (node: Node) => void]>([
  ["a stop", (node: Node) => void node.stop()],
  ["a failure", (node: Node) => node.fail("disk")],
])("at %s", ([, end]) => {
  async function endsOf(stopsMs: readonly number[]) {
    const { world, shop, ends } = await supervisorOf(stopsMs);
    end(shop);
    await world.until(() => ends.length === stopsMs.length, "all children have ended", 10_100);
    await world.end(shop);
    return ends;
  }

  test("a slow child ends before the children that were declared earlier", async () => {
    expect(await endsOf([0, 0, 0, 0, 0, 3_500])).toEqual([5, 4, 3, 2, 1, 0].map((place) => `c${place} stopped`));
  });

  test("a hung child leaves time for its siblings", async () => {
    expect(await endsOf([1_000, 1_000, Infinity])).toEqual(["c1 stopped", "c0 stopped", "c2 killed"]);
  });

  test("children that have no time to stop in turn still stop gracefully", async () => {
    const ends = await endsOf(Array.from({ length: 20 }, () => 1_000));
    expect(ends.filter((each) => each.endsWith("killed"))).toEqual([]);
  });

  test("the deadline holds with many hung children", async () => {
    expect(await endsOf(Array.from({ length: 300 }, () => Infinity))).toHaveLength(300);
  });
});
