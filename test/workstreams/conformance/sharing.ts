/** Messages, shared state, resources and file locks, on any log. */
import { availableParallelism } from "node:os";
import { expect, it } from "vitest";
import { parseTemplate } from "../../../src/services.js";
import { gate, pair, type Run, untilEvent } from "../kit.js";

export function sharingConformance(run: Run): void {
  it("delivers messages to one and to all, each once and in order", async () => {
    const { a, b, group } = await pair(run);
    await expect(b.receive({ timeoutMs: 10 })).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
    const both = Promise.all([b.receive(), b.receive()]);
    expect(await Promise.all([a.send("b", 1), a.broadcast(2)])).toEqual([undefined, ["b"]]);
    expect((await both).toSorted((one, other) => one.number - other.number)).toMatchObject([
      { from: "a", body: 1 },
      { body: 2 },
    ]);
    await group.send("b", 3);
    expect(await b.receive()).toMatchObject({ from: null, body: 3 });
    await expect(a.send("c", 1)).rejects.toThrow("UNKNOWN_STREAM");
  });

  it("centralized state: loses no update, and logs who made each version", async () => {
    const { a, b, group } = await pair(
      run,
      await parseTemplate("coordination: { state_management: { type: centralized } }"),
    );
    await group.state.set("n", 5);
    await a.state.set("n", 0);
    await Promise.all([a, b, a, b].map(({ state }) => state.update<number>("n", (n = 0) => n + 1)));
    expect(await group.state.get("n")).toBe(4);
    const log = await group.state.changeLog();
    expect(log.map(({ value }) => value)).toEqual([5, 0, 1, 2, 3, 4]);
    expect(log.slice(0, 2)).toMatchObject([
      { key: "n", version: 1, stream: null },
      { version: 2, stream: "a" },
    ]);
  });

  it("immutable state: changes only by new versions", async () => {
    const { a, b } = await pair(run, await parseTemplate("coordination: { state_management: { type: immutable } }"));
    await a.state.set("list", [1]);
    await a.state.set("list", [1]);
    await expect(b.state.set("list", [2])).rejects.toThrow("immutable");
    await expect(b.state.update<number[]>("list", (list = []) => list.fill(9))).rejects.toThrow(TypeError);
    expect(await b.state.update<number[]>("list", (list = []) => [...list, 2])).toEqual([1, 2]);
    expect([a.state.snapshot, b.state.snapshot]).toEqual([{ list: [1] }, { list: [1, 2] }]);
  });

  it("reads the snapshot anew every sync_interval", async () => {
    const { a, b } = await pair(
      run,
      await parseTemplate("coordination: { state_management: { sync_interval: 0.01 } }"),
    );
    for (const x of [1, 2]) {
      await a.state.set("x", x);
      await expect.poll(() => b.state.snapshot, { interval: 5 }).toEqual({ x });
    }
  });

  it("grants, counter-offers, queues and releases resources", async () => {
    const { a, b, group, finishB } = await pair(run, { resources: { seats: 3 } });
    const first = await a.request({ seats: 2 });
    expect(first).toMatchObject({ amounts: { seats: 2 }, isCounterOffer: false });
    const offer = await b.request({ seats: 3 }, { atLeast: { seats: 1 } });
    expect(offer).toMatchObject({ amounts: { seats: 1 }, isCounterOffer: true });
    await offer.release();
    const queued = b.request({ seats: 3 });
    await untilEvent(group, "resource.queued", "b");
    expect(await group.contentions()).toMatchObject([
      { resource: "seats", holders: [{ stream: "a", amount: 2 }], waiters: [{ stream: "b", amount: 3 }] },
    ]);
    await first.release();
    expect((await queued).token).toBeGreaterThan(offer.token);
    await expect(a.request({ seats: 1 }, { timeoutMs: 10 })).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
    finishB(null);
    expect((await a.request({ seats: 3 })).amounts).toEqual({ seats: 3 });
  });

  it("detects cores and memory, which the workers of a machine share", async () => {
    const { a, b } = await pair(run, await parseTemplate("coordination: { protocols: [registration] }"), { slots: 1 });
    const offer = { cpu_cores: availableParallelism(), memory_mb: 64 };
    await expect(a.request({ cpu_cores: 100_000, memory_mb: 64 })).rejects.toMatchObject({
      reason: "OVER_CAPACITY",
      details: { offer },
    });
    await expect(a.request({ gpu: 1 })).rejects.toThrow("they have cpu_cores, memory_mb");
    await a.request(offer);
    await expect(b.request({ cpu_cores: 1 })).rejects.toThrow('protocols lack "negotiation"');
  });

  it("keeps apart the resources that workers name", async () => {
    const { a, b } = await pair(run, {}, { slots: 1, resources: { gpu: 1 } });
    expect(await Promise.all([a.request({ gpu: 1 }), b.request({ gpu: 1 })])).toHaveLength(2);
  });

  // A worker that named a resource had all cores and all memory for itself.
  it("shares what is detected also among workers that name other resources", async () => {
    const { a, b } = await pair(run, { protocols: [] }, { slots: 1, resources: { gpu: 1, memory_mb: 64 } });
    await a.request({ cpu_cores: availableParallelism(), memory_mb: 64, gpu: 1 });
    await b.request({ memory_mb: 64, gpu: 1 });
    await expect(b.request({ cpu_cores: 1 })).rejects.toMatchObject({ reason: "RESOURCE_BUSY" });
    await expect(b.request({ tpu: 1 })).rejects.toThrow("they have cpu_cores, memory_mb, gpu");
  });

  it("lets readers share a file, and a writer wait for them", async () => {
    const { a, b, group } = await pair(run);
    const reading = await a.lockFile("/srv/x", { mode: "read" });
    await b.lockFile("/srv/x", { mode: "read" });
    const writing = b.lockFile("/srv/y/../x");
    await untilEvent(group, "resource.queued", "b");
    expect((await group.activeStreams())[1]?.explanation).toBe("it waits for a write lock on /srv/x");
    await reading.release();
    await writing;
    await expect(a.lockFile("/srv/x", { mode: "read", timeoutMs: 10 })).rejects.toThrow("did not happen");
  });

  it("finds a deadlock across a file and a resource, which a stream can end by itself", async () => {
    const { a, b, group } = await pair(run, { resources: { gpu: 1 }, graceMs: 600_000 });
    const [file, gpu, asked] = [await a.lockFile("/srv/x"), await b.request({ gpu: 1 }), gate<string>()];
    for (const stream of [a, b]) stream.onQuery(({ message }) => asked.open(message));
    const waits = Promise.all([a.request({ gpu: 1 }), b.lockFile("/srv/x")]);
    expect(["deadlock: b → /srv/x → a → gpu → b", "deadlock: a → gpu → b → /srv/x → a"]).toContain(await asked.opened);
    await Promise.all([file.release(), gpu.release(), waits]);
    expect(await group.activeStreams()).toMatchObject([{ state: "running" }, { state: "running" }]);
  });
}
