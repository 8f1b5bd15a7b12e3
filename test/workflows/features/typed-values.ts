/** Dates, bytes and bigints in runs, which every state must keep alike. */
import { expect, it } from "vitest";
import { operation } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import {
  type Executors,
  HandoffProtocol,
  payload,
  resultOf,
  serveSteps,
  stepType,
  variable,
  workflow,
  workSteps,
} from "../../../src/workflows.js";
import { fail, type OpenBackend, openStage, untilSteps } from "../conformance/stage.js";

const AT = new Date("2001-03-01T10:00:00.123Z");
const LOOKALIKE = { at: AT.toISOString(), $types: { at: "date" }, getTime: 1, tag: { $date: 0 } };
const ROW = { at: AT, pdf: new Uint8Array([0, 255]), ids: [1, 2n ** 64n - 1n, -1n], data: LOOKALIKE };
const RESULT = { ...ROW, scan: Buffer.from("hi") };

const executors: Executors = {
  row: () => RESULT,
  echo: ({ input }) => input,
  bad: () => fail(),
  all: ({ input, variables, workflowContext, previousResults }) => [
    input,
    variables["row"],
    workflowContext["row"],
    previousResults[0]?.result,
  ],
};
const echo = (id: string, input: unknown, more = {}) => ({ id, type: "echo", input, ...more });

export function testTypedValues(open: OpenBackend): void {
  testReaders(open);
  testChanges(open);
  testLimits(open);
}

function testReaders(open: OpenBackend): void {
  it("gives them to references, mapped steps, sleeps, children and undos in another process", async () => {
    const { flows, another } = await openStage(open, { executors });
    const late = { dependencies: ["go"] };
    const child = { steps: [echo("inner", variable("input"))], output: { at: resultOf("inner") } };
    const id = await flows.start([
      { id: "row", undo: "echo" },
      { id: "go", signal: "go", dependencies: ["row"] },
      { id: "nap", sleep: resultOf("row", "at"), ...late },
      { id: "each", type: "echo", map: { over: resultOf("row", "ids"), nameBy: true }, ...late },
      { id: "child", workflow: child, input: resultOf("row", "at"), ...late },
      { id: "bad", dependencies: ["nap", "each", "child"] },
    ]);
    await untilSteps(flows, id, { go: "waiting" });
    await flows.close();
    const next = await another("b", { executors });
    await next.signal(id, "go", ROW);
    await expect(next.result(id)).rejects.toMatchObject({ undo: "completed" });
    const { steps, failed } = await next.get(id);
    expect(failed).toEqual(["bad"]);
    const results = ["row", "go", "each", "each[-1]", "child", "row[undo]"].map((step) => steps[step]?.result);
    expect(results).toStrictEqual([RESULT, ROW, ROW.ids, -1n, { at: AT }, RESULT]);
    const records = (await next.history(id)).flatMap((change) => change.steps);
    expect(records.findLast((record) => record.id === "row")?.result).toStrictEqual(RESULT);
  });

  it.for([0, 1_500_000])("sends them to nodes and workers, beside %i bytes of variables", async (length) => {
    const { flows, join } = await openStage(open, { executors, valueBytesMax: 4_000_000 });
    const agent = await join("agent");
    serveSteps(agent, executors);
    await workSteps(agent, executors, { capabilities: ["gpu"] });
    const all = { type: "all", input: resultOf("row") };
    const { steps } = await flows.run(
      [{ id: "row" }, { id: "node", node: agent.path, ...all }, { id: "task", needs: ["gpu"], ...all }],
      { variables: { row: ROW, large: new Uint8Array(length) }, context: { row: ROW } },
    );
    for (const id of ["node", "task"]) expect(steps[id]?.result).toStrictEqual([RESULT, ROW, ROW, RESULT]);
  });

  it("gives each executor its own copy, also as a serialized handoff", async () => {
    const { flows } = await openStage(open, { executors });
    flows.register("spoil", ({ input, handoff }) => {
      (input as typeof ROW).at.setTime(0);
      (input as typeof ROW).pdf.fill(7);
      (input as typeof RESULT).scan.fill(7);
      return HandoffProtocol.deserialize(HandoffProtocol.serialize(handoff)).context.input;
    });
    const { steps } = await flows.run([{ id: "row" }, { id: "spoil", input: resultOf("row") }]);
    expect([steps["row"]?.result, steps["spoil"]?.result]).toStrictEqual([
      RESULT,
      { ...ROW, scan: new Uint8Array(RESULT.scan) },
    ]);
  });

  it("keeps a Buffer that is set by hand, mapped over, returned by a child or in a variable", async () => {
    const { flows } = await openStage(open, { executors });
    const { scan } = RESULT;
    const steps = [
      { id: "go", signal: "go" },
      { id: "each", type: "echo", map: { over: resultOf("go") } },
      { id: "child", workflow: [{ id: "row" }] },
      echo("given", variable("scan")),
    ];
    const id = await flows.start(steps, { variables: { scan } });
    await flows.updateStep(id, "go", { status: "completed", result: [scan] });
    await flows.result(id);
    expect((await flows.get(id)).output).toStrictEqual({
      each: [scan],
      child: { row: RESULT },
      given: scan,
    });
  });

  it("shows them as strings to the dashboard and the command line", async () => {
    const { flows, root } = await openStage(open, { executors });
    const { id } = await flows.run([{ id: "row" }]);
    const observer = new Observer(root, { runs: () => Promise.resolve(flows) });
    const { selected } = await observer.read("run", { id, step: "row" }, { payloads: true });
    const value = { at: AT.toISOString(), pdf: "AP8=", ids: [1, "18446744073709551615", "-1"], data: LOOKALIKE };
    expect(selected?.result).toEqual({ kind: "shown", value: { ...value, scan: "aGk=" } });
  });

  it("delivers the types of a declared workflow", async () => {
    const year = stepType("year", operation<Date, number>());
    const declared = workflow("years", operation<{ at: Date }, { years: readonly number[]; paid: Date }>())
      .sleep("nap", (refs) => refs.variable("at"))
      .signal("paid", "paid", payload<Date>())
      .map("years", year, [AT])
      .returns((refs) => ({ years: refs.resultOf("years"), paid: refs.resultOf("paid") }));
    const { flows } = await openStage(open, { executors: year.implement(({ input }) => input.getUTCFullYear()) });
    const runs = flows.of(declared);
    const id = await runs.start({ at: AT });
    await runs.signal(id, "paid", AT);
    expect((await runs.result(id)).output).toStrictEqual({ years: [2001], paid: AT });
  });
}

function testChanges(open: OpenBackend): void {
  it("keeps them in a named definition, and tells a date from its string", async () => {
    const { flows } = await openStage(open, { executors });
    const define = (input: unknown) => flows.define({ name: "w", steps: [echo("a", input)] });
    const versions = [await define(AT.toISOString()), await define(AT), await define(new Date(AT))];
    expect(versions.map(({ version }) => version)).toEqual([1, 2, 2]);
    expect((await flows.run("w")).steps["a"]?.result).toStrictEqual(AT);
  });

  it("compares them by value in a re-run", async () => {
    const { flows } = await openStage(open, { executors });
    const steps = [echo("a", variable("row")), echo("b", variable("pdf")), echo("c", 1)];
    const { id } = await flows.run(steps, { variables: { row: ROW, pdf: ROW.pdf } });
    const pdf = new Uint8Array([0, 254]);
    const difference = await flows.rerun(id, { variables: { row: ROW, pdf }, inputs: { c: AT } });
    expect(difference.changed).toEqual(["b", "c"]);
    await flows.result(id);
    expect(Object.values((await flows.get(id)).steps).map(({ result }) => result)).toStrictEqual([ROW, pdf, AT]);
  });

  it("keeps the new format after a rollback to a version without them", async () => {
    const { flows } = await openStage(open, { executors });
    const { id } = await flows.run([{ id: "row" }]);
    await flows.rollback(id, 1);
    expect(await flows.list({ ids: [id] })).toMatchObject([{ format: 5 }]);
  });
}

function testLimits(open: OpenBackend): void {
  it("stores data that looks like their encoding unchanged, in format 1", async () => {
    const { flows } = await openStage(open, { executors });
    const { id } = await flows.run([echo("a", LOOKALIKE)], { variables: LOOKALIKE });
    const { steps, variables, format } = await flows.get(id);
    expect([steps["a"]?.result, variables, format]).toStrictEqual([LOOKALIKE, LOOKALIKE, undefined]);
  });

  it("rejects what a task rejects, and counts bytes as base64", async () => {
    const { flows } = await openStage(open, { executors, valueBytesMax: 1_000 });
    const start = (variables: unknown) => flows.start([{ id: "row" }], { variables: variables as never });
    await expect(start({ a: new Date(NaN) })).rejects.toThrow("variables.a is an invalid Date");
    await expect(start({ a: 2n ** 64n })).rejects.toThrow("variables.a exceeds 64 bits");
    await expect(start({ a: new Float32Array(1) })).rejects.toThrow("Float32Array");
    await expect(start(AT)).rejects.toThrow("variables must be JSON");
    await expect(start({ a: new Uint8Array(800) })).rejects.toThrow("valueBytesMax");
    await expect(start({ a: new Uint8Array(700) })).resolves.toBeTypeOf("string");
  });

  it("fails a sleep whose reference gives a bigint", async () => {
    const { flows } = await openStage(open, { executors });
    const run = flows.run([{ id: "row" }, { id: "nap", sleep: resultOf("row", "ids", 1) }]);
    await expect(run).rejects.toMatchObject({ failure: { code: "INVALID_SLEEP" } });
  });
}
