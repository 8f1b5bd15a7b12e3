/** What the port promises, asked of it directly. */
import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import type { RunChange } from "../../../machines/workflows/records.js";
import { Run } from "../../../machines/workflows/run.js";
import type { Commit, StateManager, StoredRun } from "../../../src/workflows.js";
import { type OpenBackend, openStage } from "./stage.js";

const PLAN = { definition: { steps: [{ id: "a" }] }, variables: {}, context: {}, maxParallel: 1 };

function commitOf(run: Run, writer: string, cursor: unknown = null): Commit {
  run.note({ type: "test" });
  const change = run.takeChange(writer) as RunChange;
  return { summary: run.summary, change, cursor, writes: [], isReserved: false };
}

const newRun = (id: string, createdMs = 1, variables = {}): Run =>
  Run.create({ id, tags: [], parent: null, depth: 0, createdMs }, { ...PLAN, variables });

async function next(state: StateManager, id: string, writer: string): Promise<Commit> {
  const stored = (await state.load(id)) as StoredRun;
  return commitOf(new Run(stored.summary, stored), writer, stored.cursor);
}

export function testPort(open: OpenBackend): void {
  const begin = async () => {
    const stage = await openStage(open, { runsMax: 0 });
    const state = stage.stateOf(stage.root);
    await state.commit(commitOf(newRun("r"), "w"));
    return { ...stage, state };
  };

  it("writes one of the commits that name one version, with its own writes alone", async () => {
    const { state, effect, effects } = await begin();
    const rivals = await Promise.all(
      ["x", "y", "z"].map(async (writer) =>
        Object.assign(await next(state, "r", writer), { writes: [effect(writer)] }),
      ),
    );
    const outcomes = await Promise.all(rivals.map((commit) => state.commit(commit)));
    expect(outcomes.map(({ type }) => type).toSorted()).toEqual(["committed", "conflict", "conflict"]);
    expect(await effects()).toEqual((await state.changes("r", { from: 2, to: 9 })).map(({ writer }) => writer));
  });

  it("lets no conflict hold up the commits of other runs", async () => {
    const { state } = await begin();
    const outcomes = await Promise.all(["s", "r", "t", "t"].map((id) => state.commit(commitOf(newRun(id), "x"))));
    expect(outcomes.map(({ type }) => type)).toEqual(["committed", "conflict", "committed", "conflict"]);
  });

  it("keeps a reserved run for its writer, until he commits or is replaced", async () => {
    const { state } = await begin();
    expect(await state.reserve("r", { from: null, to: "x" })).toBe("x");
    expect(await state.reserve("r", { from: null, to: "y" })).toBe("x");
    expect((await state.commit(await next(state, "r", "y"))).type).toBe("conflict");
    expect(await state.reserve("r", { from: "x", to: "y" })).toBe("y");
    expect((await state.commit({ ...(await next(state, "r", "y")), isReserved: true })).type).toBe("committed");
    expect((await state.commit(await next(state, "r", "z"))).type).toBe("committed");
  });

  it("takes no late commit for a run that was deleted, nor for another one of its id", async () => {
    const { state } = await begin();
    const late = await next(state, "r", "x");
    expect([await state.delete("r", 2), await state.delete("r", 1)]).toEqual([false, true]);
    expect((await state.commit(late)).type).toBe("conflict");
    expect([await state.load("r"), await state.changes("r", { from: 1, to: 9 })]).toEqual([null, []]);
    await state.commit(commitOf(newRun("r", 2), "w"));
    expect((await state.commit(late)).type).toBe("conflict");
  });

  it("gives back any JSON under any id, also more than a message takes", async () => {
    const { state } = await begin();
    const [id, variables] = [
      `'"\\{,}/ü😀 $1`,
      { odd: "\0\n\ud800\\u0000", large: randomBytes(1_200_000).toString("base64") },
    ];
    await state.commit(commitOf(newRun(id, 1, variables), "w"));
    await state.commit(await next(state, id, "w"));
    expect((await state.load(id))?.plan.variables).toEqual(variables);
    expect(await state.list({ ids: [id] })).toMatchObject([{ id, version: 2 }]);
  });

  it("tells an orchestrator its runs, and those whose owner has left", async () => {
    const { state } = await begin();
    const survey = (id: string) => state.survey({ id, types: ["a"], hasRoom: true }, 5);
    await state.commit(commitOf(Object.assign(newRun("owned"), { owner: "x" }), "x"));
    await state.commit(await next(state, "owned", "y"));
    expect(await survey("x")).toMatchObject({ owned: [{ id: "owned", version: 2 }], free: [] });
    expect(await survey("y")).toMatchObject({ peers: [{ id: "y" }, { id: "x", types: ["a"] }], owned: [], free: [] });
    await state.leave("x");
    expect((await survey("y")).free).toMatchObject([{ id: "owned", owner: "x" }]);
  });
}
