/** What users rely on, as far as it depends on the state. */
import { once } from "node:events";
import { expect, it } from "vitest";
import {
  diamond,
  type Executors,
  parallel,
  resultOf,
  type RunQuery,
  sequential,
  variable,
} from "../../../src/workflows.js";
import { forever, gate } from "../../tree/node/kit.js";
import { fail, type OpenBackend, openStage, statuses, untilSteps } from "./stage.js";

const executors: Executors = { echo: ({ input }) => input, bad: () => fail("broken"), forever };
const echo = (id: string, input?: unknown) => ({ id, type: "echo", input });

export function testRuns(open: OpenBackend): void {
  it("runs a diamond, and keeps what it returned", async () => {
    const { flows } = await openStage(open, { executors });
    const odd = "\0\n\ud800";
    const steps = diamond(
      echo("a", variable("n")),
      [echo("b", [resultOf("a")]), echo("c", odd)],
      echo("d", [resultOf("b", 0), resultOf("c")]),
    );
    const id = await flows.create(steps, { variables: { n: 7 } });
    expect(await flows.get(id)).toMatchObject({ status: "pending", version: 1, progress: { ended: 0, total: 4 } });
    const state = await flows.execute(id);
    expect(state).toMatchObject({
      status: "completed",
      output: { d: [7, odd.toWellFormed()] },
      owner: null,
      progress: { ended: 4 },
    });
    expect(await flows.get(id)).toEqual(state);
    expect(await flows.get(id, { version: state.version })).toEqual(state);
    expect(await flows.execute(id)).toEqual(state);
  });

  it("creates a run with an id once, with the writes of that once", async () => {
    const { flows, another, effect, effects, failingWrite } = await openStage(open, { executors });
    const all = [flows, flows, await another("b", { executors })];
    await Promise.all(all.map((each) => each.run([echo("a")], { id: "order-1", writes: [effect("order")] })));
    await expect(flows.start([echo("a")], { id: "order-2", writes: [effect("lost"), failingWrite] })).rejects.toThrow(
      /./,
    );
    expect(await effects()).toEqual(["order"]);
    expect(await flows.list()).toMatchObject([{ id: "order-1" }]);
  });

  it("fails the attempt whose write fails, and no other of the same transaction", async () => {
    const { flows, effect, effects, failingWrite } = await openStage(open);
    flows.register("write", ({ write, stepId, attempt }) => {
      write(effect(`${stepId}.${attempt}`));
      if (stepId === "b" && attempt === 1) write(failingWrite);
      if (stepId === "c" && attempt === 1) fail();
    });
    await flows.run(["a", "b", "c", "d"].map((id) => ({ id, type: "write", retry: { initialDelayMs: 0 } })));
    expect(await effects()).toEqual(["a.1", "b.2", "c.2", "d.1"]);
  });

  it("rolls back as a new version, and goes on from there", async () => {
    let count = 0;
    const { flows } = await openStage(open, { executors: { a: () => ++count, b: () => ++count } });
    const { id, version } = await flows.run(sequential("a", "b"));
    await flows.rollback(id, 2, { by: "ada" });
    expect(await flows.get(id)).toMatchObject({
      status: "paused",
      version: version + 1,
      endedMs: null,
      steps: { b: { status: "pending" } },
    });
    await flows.resume(id);
    expect((await flows.result(id)).steps).toMatchObject({ a: { result: 1 }, b: { result: 3 } });
    expect((await flows.get(id, { version })).output).toEqual({ b: 2 });
    expect(await flows.history(id, { from: version + 1, limit: 1 })).toMatchObject([
      { events: [{ type: "run.rolledBack", by: "ada", version: 2 }] },
    ]);
    await expect(flows.rollback(id, 99)).rejects.toThrow(
      /version must be a version that run .* has, from 1 to 6, got 99/,
    );
  });

  it("re-runs with another definition, after it has shown the difference", async () => {
    const { flows } = await openStage(open, { executors });
    await expect(flows.run([...sequential(echo("a", 1), "bad", echo("c")), echo("old")], { id: "r" })).rejects.toThrow(
      "run r failed at step bad: broken",
    );
    const workflow = sequential(echo("a", 1), echo("bad"), echo("c"), echo("new", resultOf("a")));
    const shown = await flows.rerun("r", { workflow, dryRun: true });
    expect(shown).toMatchObject({
      added: ["new"],
      removed: ["old"],
      changed: ["bad"],
      reset: ["bad", "c"],
      kept: ["a"],
    });
    await expect(flows.rerun("r", { workflow, expectedVersion: 1 })).rejects.toThrow("not 1");
    expect(await flows.rerun("r", { workflow, expectedVersion: shown.version })).toEqual(shown);
    await flows.result("r");
    expect((await flows.get("r")).output).toEqual({ new: 1 });
  });

  it("keeps versions of a definition, and a run with its children keeps those by which it began", async () => {
    const { flows } = await openStage(open, { executors });
    const [first, second] = [1, 2].map((value) => ({ name: "child", steps: [echo("a", value)] })) as [never, never];
    await flows.define(first);
    const id = await flows.create([{ id: "sub", workflow: "child" }]);
    expect([await flows.define(second), await flows.define(first)].map(({ version }) => version)).toEqual([2, 1]);
    await expect(flows.define({ name: "child", version: 1, steps: [echo("b")] })).rejects.toThrow("never changes");
    expect((await flows.execute(id)).output).toEqual({ sub: { a: 1 } });
    expect((await flows.run("child")).output).toEqual({ a: 2 });
    await expect(flows.run({ name: "child", version: 2 ** 40 })).rejects.toMatchObject({ code: "WORKFLOW_NOT_FOUND" });
  });

  it("finds runs by state, step, time, tag and what they wait for", async () => {
    const { flows } = await openStage(open, { executors });
    const { createdMs, endedMs } = await flows.run({ name: "one", steps: [echo("a")] }, { id: "1", tags: ["eu", "x"] });
    await expect.poll(() => Date.now()).toBeGreaterThan(Number(endedMs) + 1);
    await flows.run(parallel("bad"), { id: "2", tags: ["eu"] }).catch(() => {});
    await flows.start([{ id: "a", signal: "go" }], { id: "3" });
    const queries: [RunQuery, string][] = [
      [{}, "321"],
      [{ limit: 1, offset: 1 }, "2"],
      [{ status: ["failed", "running"] }, "32"],
      [{ tag: "eu", status: "completed" }, "1"],
      [{ name: "one" }, "1"],
      [{ waitsFor: "signal:go" }, "3"],
      [{ step: { id: "a" } }, "31"],
      [{ step: { id: "a", status: "waiting" } }, "3"],
      [{ step: { status: "failed" } }, "2"],
      [{ createdSinceMs: createdMs + 1 }, "32"],
      [{ createdBeforeMs: createdMs + 1 }, "1"],
      [{ endedBeforeMs: Number(endedMs) + 1 }, "1"],
      [{ ids: ["3", "9", "3"], parent: null }, "3"],
    ];
    for (const [query, ids] of queries)
      expect((await flows.list(query)).map(({ id }) => id).join(""), JSON.stringify(query)).toBe(ids);
  });

  it("lists the latest runs first, by the time that orderBy names", async () => {
    const { flows } = await openStage(open, { executors });
    for (const id of ["1", "2", "3"])
      await flows.start(
        [
          { id: "a", signal: "go" },
          { id: "b", sleep: 5, dependencies: ["a"] },
        ],
        { id },
      );
    for (const id of ["3", "1"]) {
      await flows.signal(id, "go");
      await flows.result(id);
    }
    const ids = async (query: RunQuery) => (await flows.list(query)).map(({ id }) => id).join("");
    expect(await ids({ orderBy: "createdMs" })).toBe("321");
    expect(await ids({ orderBy: "endedMs" })).toBe("213");
  });

  it("deletes what has ended, with its children, by hand and by retention", async () => {
    const { flows } = await openStage(open, { executors });
    for (const id of ["1", "2", "3"]) await flows.run([{ id: "sub", workflow: [echo("a")] }], { id });
    await flows.start(parallel("forever"), { id: "4" });
    await expect(flows.delete("4")).rejects.toThrow("cancel it first");
    expect([await flows.delete("1"), await flows.delete("1")]).toEqual([true, false]);
    expect([await flows.prune({ endedMs: 3_600_000 }), await flows.prune({ endedMax: 1 })]).toEqual([0, 1]);
    expect((await flows.list()).map(({ id, parent }) => parent ?? id)).toEqual(["4", "3", "3"]);
    expect(await flows.prune({ endedMs: 0 })).toBe(1);
    await expect(flows.result("3")).rejects.toMatchObject({ code: "WORKFLOW_NOT_FOUND" });
  });

  it("keeps the runs that ended last: one that had taken long was pruned as soon as it ended", async () => {
    const { flows } = await openStage(open, { executors });
    await flows.create([echo("a")], { id: "long" });
    const { updatedMs } = await flows.run([echo("a")], { id: "short" });
    await expect.poll(() => Date.now()).toBeGreaterThan(updatedMs + 1);
    await flows.execute("long");
    await flows.prune({ endedMax: 1 });
    expect(await flows.list()).toMatchObject([{ id: "long" }]);
  });

  it("finds the children of a run whose id is cut within a character", async () => {
    const { flows } = await openStage(open, { executors });
    const { id } = await flows.run([{ id: "sub", workflow: [echo("a")] }], { id: `x${"😀".repeat(90)}` });
    expect(await flows.list({ parent: id })).toHaveLength(1);
  });

  it("shares runs among orchestrators, each up to its room", async () => {
    const { flows, another } = await openStage(open, { runsMax: 0 });
    const { opened, open: go } = gate();
    for (const id of ["a", "b"]) await another(id, { runsMax: 2, executors: { work: () => opened } });
    const ids = await Promise.all(Array.from({ length: 6 }, () => flows.start(parallel("work"))));
    const owners = async () =>
      (await flows.list())
        .map(({ owner }) => owner?.[5] ?? "-")
        .toSorted()
        .join("");
    await expect.poll(owners).toBe("--aabb");
    go();
    await Promise.all(ids.map((id) => flows.result(id)));
  });

  it("shows a step without executor as unrunnable, and moves its run to whoever gets one", async () => {
    const { flows, another } = await openStage(open, { executors });
    const id = await flows.start(sequential(echo("a"), "rare", echo("c", resultOf("rare"))));
    await untilSteps(flows, id, { rare: "unrunnable" });
    expect((await flows.explain(id)).explanation).toContain("step rare cannot run: no executor of the type rare");
    await another("b", { executors: { rare: () => "found" } });
    expect((await flows.result(id)).output).toEqual({ c: "found" });
  });

  it("hands its runs to another one when it closes, which costs them nothing", async () => {
    const { flows, another } = await openStage(open, { executors: { work: forever } });
    const id = await flows.start(parallel("work"));
    const heir = await another("b", { executors: { work: ({ attempt }) => attempt } });
    await flows.close();
    expect((await heir.result(id)).steps["work"]).toMatchObject({ result: 1, interruptions: 0 });
  });

  it("lets another process steer a run whose owner writes without a break", async () => {
    const { flows, another } = await openStage(open, { executors });
    const aborted = gate();
    flows.register("long", ({ signal }) => once(signal, "abort").then(() => aborted.open()));
    const id = await flows.start(parallel("long", { id: "bad", retry: { maxAttempts: 1e9, initialDelayMs: 0 } }));
    const client = await another("b", { runsMax: 0 });
    await client.pause(id);
    await untilSteps(flows, id, { bad: "pending" });
    await client.cancel(id, { mode: "immediate" });
    await aborted.opened;
    expect(statuses(await flows.get(id))).toEqual({ long: "cancelled", bad: "cancelled" });
  });

  it("takes one of the signals that come at once, and says whose", async () => {
    const { flows, another, effect, effects } = await openStage(open, { executors });
    const id = await flows.start(sequential({ id: "approve", signal: "ok" }, echo("pay", resultOf("approve"))));
    const all = [flows, await another("a", { executors }), await another("b", { runsMax: 0 })];
    const sent = await Promise.allSettled(
      all.map((each, place) => each.signal(id, "ok", place, { by: `${place}`, writes: [effect(`${place}`)] })),
    );
    const winners = sent.flatMap(({ status }, place) => (status === "fulfilled" ? [`${place}`] : []));
    const { steps, output } = await flows.result(id);
    expect([await effects(), [steps["approve"]?.by], [String(output["pay"])]]).toEqual([winners, winners, winners]);
  });

  it("maps 2,000 elements", async () => {
    const { flows } = await openStage(open, { executors, maxParallel: 500 });
    const list = Array.from({ length: 2_000 }, (_, index) => index);
    const { id } = await flows.run([{ id: "echo", map: { over: variable("list") } }], { variables: { list } });
    expect(await flows.get(id)).toMatchObject({ output: { echo: list }, progress: { ended: 2_001 } });
  });
}
