/** Deadlines, cancellation, and waits that only the guardian can end. */
import { expect, it } from "vitest";
import { type RunningWorkstream, workstreams } from "../../src/services.js";
import { failureOf, hang, pair } from "./kit.js";
import { inVirtualTime } from "./virtual-tree.js";

it("every call times out while the root cannot be reached", () =>
  inVirtualTime(async ({ run, world, a: node }) => {
    const { a } = await pair(run);
    const service = workstreams(node);
    const [group, lock, worker] = [
      await service.get("g"),
      await a.lockFile("x"),
      await service.work({ idle: () => 1 }),
    ];
    world.processOf(node).passes = () => false;
    const wait = { timeoutMs: 100 };
    const calls = [
      service.work({ other: () => 1 }, {}, wait),
      service.open("h", {}, wait),
      service.get("g", wait),
      service.list(wait),
      service.cancel("g", wait),
      worker.close(wait),
      group.register({ id: "c" }, wait),
      group.send("a", 1, wait),
      group.broadcast(1, wait),
      group.status(wait),
      group.activeStreams(wait),
      group.contentions(wait),
      group.cancel(wait),
      group.retryMerge(wait),
      group.remove(wait),
      ...[group.state, a.state].flatMap((state) => [
        state.get("x", wait),
        state.set("x", 1, wait),
        state.update("x", () => 1, wait),
        state.sync(wait),
        state.changeLog(wait),
      ]),
      a.heartbeat(1, wait),
      a.save(1, wait),
      a.send("b", 1, wait),
      a.broadcast(1, wait),
      lock.release(wait),
    ];
    const ends = await Promise.all(calls.map((call) => call.then(String, (error: Error) => error.name)));
    expect(ends).toEqual(calls.map(() => "WaitTimeoutError"));
  }));

it("cancels a group by its name, with who and why", () =>
  inVirtualTime(async ({ run, shop }) => {
    const group = await run({ a: hang });
    await workstreams(shop).cancel("g", { reason: "superseded", by: "release-bot" });
    expect((await failureOf(group)).message).toContain("release-bot cancelled the group: superseded");
  }));

it.each([
  { senders: 1, pauseMs: 0, requireProgress: true },
  { senders: 1, pauseMs: 2_900, requireProgress: false },
  { senders: 2, pauseMs: 2_900, requireProgress: false },
])("ends a lock holder in receive whose senders keep retrying its lock: %o", ({ senders, pauseMs, requireProgress }) =>
  inVirtualTime(async ({ run, pause, story }) => {
    const holder = async (stream: RunningWorkstream) => {
      if (stream.attempt === 1) await stream.lockFile("x").then(() => stream.receive());
    };
    const sender = async ({ input, lockFile, signal }: RunningWorkstream) => {
      await pause(input as number);
      while (!signal.aborted && (await lockFile("x", { timeoutMs: 100 }).catch(() => null)) === null)
        await pause(pauseMs);
    };
    const others = Array.from({ length: senders }, (_, n) => ({ id: `s${n}`, type: "sender", input: 500 + 1_000 * n }));
    const options = { timeoutMs: 5_000, graceMs: 2_000, requireProgress, streams: [{ id: "holder" }, ...others] };
    await (await run({ holder, sender }, options)).converge({ timeoutMs: 60_000 });
    expect((await story("guardian.hard")).map((line) => line.split(" ")[2])).toEqual(["holder"]);
  }),
);

it("spares a lock holder in receive whose sender tried the lock once and works on", () =>
  inVirtualTime(async ({ run, pause, story }) => {
    const holder = (stream: RunningWorkstream) => stream.lockFile("x").then(() => stream.receive());
    const sender = async ({ lockFile, report, send }: RunningWorkstream) => {
      await pause(500);
      await lockFile("x", { timeoutMs: 100 }).catch(() => {});
      for (let second = 0; second < 7; second++) await pause(1_000).then(report);
      await send("holder", null);
    };
    await (await run({ holder, sender }, { timeoutMs: 5_000, requireProgress: true })).converge();
    expect(await story("guardian")).toEqual([]);
  }));

it.each([
  [1_000, { plan: "b" }],
  [60_000, {}],
])("with a syncIntervalMs of %i, a stream's snapshot is %j two seconds after a write", (syncIntervalMs, snapshot) =>
  inVirtualTime(async ({ run, pause }) => {
    const { a, b } = await pair((handlers, options, work) => run(handlers, { ...options, syncIntervalMs }, work));
    await b.state.set("plan", "b");
    await pause(2_000);
    expect(a.state.snapshot).toEqual(snapshot);
  }),
);
