/** What an attempt can still do when the stream has gone on without it. */
import { expect, it } from "vitest";
import { type GroupOptions, workstreams } from "../../src/services.js";
import { hostedTree } from "../coordination/kit.js";
import { filesIn, folderWith, puppet } from "./kit.js";
import { inVirtualTime } from "./virtual-tree.js";

/** Its worker stands still beyond its lease, and none of its timers has run since. Meanwhile the stream has begun elsewhere. */
async function superseded(options: GroupOptions = {}) {
  const { world, shop, a, b } = await hostedTree();
  const [old, next] = [puppet(), puppet()];
  // The look at the target takes real time, so the stream is waited for outside virtual time.
  const begun = async (worker: typeof a, { handler, stream }: typeof old) => {
    await world.settle(workstreams(worker).work({ s: handler }));
    return world.run(30_000).then(() => stream);
  };
  const group = await world.settle(workstreams(shop).open("g", { streams: [{ id: "s" }], ...options }));
  const stale = await begun(a, old);
  world.processOf(a).stop();
  const fresh = await begun(b, next);
  return { world, group, stale, fresh, resume: () => world.processOf(a).continue() };
}

it("an attempt that woke from a stall overwrote the shared state of its successor", async () => {
  const { world, group, stale, fresh, resume } = await superseded();
  await world.settle(fresh.state.set("x", "new"));
  const refused = stale.state.set("x", "old").catch((error: unknown) => error);
  resume();
  expect(await world.settle(refused)).toMatchObject({ code: "LEASE_LOST" });
  expect(await world.settle(group.state.get("x"))).toBe("new");
});

it("an attempt that woke from a stall overwrote a shared file of its successor", async () => {
  const target = await folderWith();
  const { stale, fresh } = await superseded({ target, workspace: "shared", fileAccess: "shared_write" });
  await fresh.writeFile("x", "new");
  await expect(stale.writeFile("x", "old")).rejects.toMatchObject({ code: "LEASE_LOST" });
  expect(await filesIn(target)).toEqual({ x: "new" });
});

it("the signal of an attempt that woke from a stall had not aborted", async () => {
  expect((await superseded()).stale.signal.aborted).toBe(true);
});

// Proposals that are under way together may be decided in any order, and the next attempt begins when this one has ended.
it("an attempt told of its end while one of its writes was under way", () =>
  inVirtualTime(async ({ run, world, a, pause }) => {
    const untilMs = world.nowMs + 3_000;
    world.processOf(a).passes = ({ payload }) => world.nowMs > untilMs || !Buffer.from(payload).includes("delayed");
    const group = await run({ s: ({ state }) => (void state.set("x", "delayed"), pause(100)) });
    await group.converge();
    expect(world.wire.find(({ payload }) => Buffer.from(payload).includes("attempt.end"))?.atMs).toBeGreaterThan(
      untilMs,
    );
  }));
