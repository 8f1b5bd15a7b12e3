/** Registration, the three convergences and the guardian, on any log. */
import { expect, it } from "vitest";
import { parseTemplate } from "../../../src/services.js";
import { blockConvergence, deadlockStreams, silenceStream } from "../../../src/testing/index.js";
import { all, failureOf, hang, pair, puppet, type Run, untilEvent } from "../kit.js";

/** On a slow machine the guardian may end healthy attempts, too. */
const HASTY = { timeoutMs: 150, retriesMax: 1_000 };

export function convergenceConformance(run: Run): void {
  it("gives a stream its input and the results of its dependencies", async () => {
    const streams = [
      { id: "sum", dependencies: ["x", "y"] },
      { id: "x", type: "echo", input: 1, capabilities: ["code_gen"] },
      { id: "y", type: "echo", input: 2 },
    ];
    const group = await run(
      { echo: ({ input }) => input, sum: ({ dependencies }) => dependencies },
      { streams },
      { capabilities: ["code_gen"] },
    );
    expect(await group.converge()).toEqual({ x: 1, y: 2, sum: { x: 1, y: 2 } });
  });

  it("says which capability no worker has", async () => {
    const group = await run({ a: () => 1 }, { streams: [{ id: "a", capabilities: ["gpu"] }] });
    await expect.poll(async () => (await group.activeStreams())[0]?.explanation).toContain("gpu");
  });

  it("takes streams later, but none of a batch with a cycle", async () => {
    const { group, finishA, finishB } = await pair(
      run,
      await parseTemplate("coordination: { protocols: [registration] }"),
    );
    const cycle = group.register({ id: "fine" }, { id: "x", dependencies: ["y"] }, { id: "y", dependencies: ["x"] });
    await expect(cycle).rejects.toThrow("got x → y → x (CYCLIC_DEPENDENCIES)");
    await expect(group.register({ id: "x", dependencies: ["z"] })).rejects.toThrow("x depends on z");
    await expect(group.register({ id: "a", input: 1 })).rejects.toThrow("STREAM_EXISTS");
    await group.register({ id: "a" }, { id: "c", type: "b", dependencies: ["a"] });
    finishA(1);
    finishB(2);
    expect(await group.converge()).toEqual({ a: 1, b: 2, c: 2 });
    await expect(group.register({ id: "d" })).rejects.toThrow("GROUP_ENDED");
  });

  it("takes none later without the protocol registration", async () => {
    const { group } = await pair(run, await parseTemplate("coordination: { protocols: [heartbeat] }"));
    await expect(group.register({ id: "c" })).rejects.toThrow("REGISTRATION_OFF");
  });

  it("barrier: converges once, when all are there", async () => {
    const { group, finishA, finishB } = await pair(
      run,
      await parseTemplate("coordination: { convergence_type: barrier }"),
    );
    finishA(1);
    await untilEvent(group, "stream.arrived", "a");
    expect(await group.status()).toMatchObject({ convergences: 0, explanation: "it waits for b (running)" });
    await expect(group.converge({ timeoutMs: 10 })).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
    finishB(2);
    expect(await all(group)).toEqual([
      { number: 1, merged: ["a", "b"], results: { a: 1, b: 2 }, partials: {}, missing: [] },
    ]);
  });

  it("progressive: merges what is there, and says what is missing since when", async () => {
    const { group, b, finishA, finishB } = await pair(
      run,
      await parseTemplate("coordination: { convergence_type: progressive }"),
    );
    const { atMs } = await untilEvent(group, "stream.began", "b");
    await b.save("half");
    finishA(1);
    const seen = [];
    for await (const convergence of group) finishB(seen.push(convergence) + 1);
    expect(seen).toMatchObject([
      { merged: ["a"], results: { a: 1 }, partials: { b: "half" }, missing: [{ id: "b", sinceMs: atMs }] },
      { merged: ["b"], results: { a: 1, b: 2 }, missing: [] },
    ]);
  });

  it("lets the others finish when one fails for good, and cancels those that need it", async () => {
    const streams = [{ id: "bad" }, { id: "good" }, { id: "after", dependencies: ["bad"] }];
    const final = Object.assign(new Error("no disk"), { isFinal: true });
    const error = await failureOf(
      await run({ bad: ({ save }) => save(7).then(() => Promise.reject(final)), good: () => 1 }, { streams }),
    );
    expect(error.message).toContain("bad failed: no disk");
    expect(error).toMatchObject({ results: { good: 1 }, partials: { bad: 7 } });
    expect(error.status.streams).toMatchObject([{ failures: 1 }, { state: "arrived" }, { state: "cancelled" }]);
  });

  it("cancels down to the handlers' signals, and removes a group that has ended", async () => {
    const { group, a } = await pair(run);
    await expect(group.remove()).rejects.toThrow("GROUP_RUNNING");
    await group.cancel({ reason: "enough" });
    expect(String(a.signal.reason)).toContain("cancelled the group: enough");
    expect((await failureOf(group)).status.state).toBe("cancelled");
    await group.remove();
    await expect(group.status()).rejects.toThrow("UNKNOWN_GROUP");
  });

  it("carries the latest status by heartbeats, automatic and by hand", async () => {
    const { group, a, b } = await pair(run, { heartbeatIntervalMs: 20 });
    await b.heartbeat("now");
    expect((await group.activeStreams())[1]).toMatchObject({ status: "now", worker: expect.stringMatching(/^shop\./) });
    a.report({ files: 3 });
    await expect.poll(async () => (await group.activeStreams())[0]?.status).toEqual({ files: 3 });
  });

  it("guardian: a silent stream is ended and tried again", async () => {
    const a = silenceStream(({ attempt }) => attempt > 1);
    const group = await run({ a }, HASTY);
    expect(await group.converge()).toEqual({ a: true });
    expect((await untilEvent(group, "guardian.hard", "a")).message).toBe("no heartbeat for 150 ms");
  });

  it("guardian: a stream that blocks the barrier runs alone in the end", async () => {
    const b = blockConvergence(({ attempt }) => attempt, { attempts: Infinity });
    const group = await run({ a: () => 1, b }, { timeoutMs: 50, protocols: [], retriesMax: 1 });
    expect((await failureOf(group)).message).toContain("no progress for 50 ms while others wait for it");
    const steps = (await all(group.events())).map(({ what }) => what).filter((what) => /hard|sequential/.test(what));
    expect(steps).toEqual(["guardian.hard", "guardian.hard", "guardian.sequential", "guardian.hard"]);
  });

  it("guardian: a deadlock is named, and costs one of the two an attempt", async () => {
    const [a, b] = deadlockStreams(
      ({ attempt }) => attempt,
      ({ attempt }) => attempt,
    );
    const group = await run({ a, b }, { graceMs: 30 });
    expect(new Set(Object.values(await group.converge()))).toEqual(new Set([1, 2]));
    const hard = (await all(group.events())).find(({ what }) => what === "guardian.hard");
    expect(hard?.message).toMatch(/^deadlock: (a|b) → .+ → (?!\1)[ab] → .+ → \1$/);
  });

  it("keeps a durable message for a stream that has not begun, and for its retry until it has saved", async () => {
    const [a, heard] = [puppet(), [] as unknown[]];
    const group = await run(
      {
        a: a.handler,
        b: async (stream) => {
          heard.push((await stream.receive()).body);
          if (stream.attempt === 2) await stream.save(null);
          return stream.attempt < 3 ? Promise.reject(new Error("again")) : hang(stream);
        },
      },
      { streams: [{ id: "a" }, { id: "b", dependencies: ["a"] }] },
    );
    await expect(group.send("b", 0)).rejects.toThrow("stream b is pending");
    await (await a.stream).send("b", 1, { isDurable: true });
    expect(await group.broadcast(2, { isDurable: true })).toEqual(["a", "b"]);
    a.finish(null);
    await expect.poll(() => heard).toEqual([1, 1, 2]);
  });
}
