/**
 * Enumerates the shapes of an order that fails after a voucher was charged, and re-runs each. In virtual time.
 * The judge sees only a provider that ignores a key it knows, and the two lists in the result of the re-run.
 */
import { describe, expect, it } from "vitest";
import { type Executors, type RerunOptions, sequential, type StepDefinition } from "../../../src/workflows.js";
import { orchestrated } from "../kit.js";
import { IS_WHOLE, sample } from "../../support/sample.js";
import { RerunRecording } from "./rerun-recording.js";

const PLACES = ["flat", "child", "grandchild", "mapped child", "child with an undo"] as const;
const FAILURES = ["declined", "step timeout", "child timeout", "later step"] as const;
const HANDLERS = ["none", "beside the payment", "at the top"] as const;
const RELEASES = ["none", "beside the payment", "at the top"] as const;

type Stage = Awaited<ReturnType<typeof orchestrated>> & { readonly recording?: RerunRecording };

interface Shape {
  readonly place: (typeof PLACES)[number];
  readonly failure: (typeof FAILURES)[number];
  readonly handler: (typeof HANDLERS)[number];
  /** Where a step with an undo precedes the voucher. */
  readonly release: (typeof RELEASES)[number];
  readonly hasRefund: boolean;
}

function* shapesAt(place: Shape["place"]): Iterable<Shape> {
  for (const failure of FAILURES)
    for (const handler of HANDLERS)
      for (const release of RELEASES)
        for (const hasRefund of [false, true])
          if (place !== "flat" || failure !== "child timeout") yield { place, failure, handler, release, hasRefund };
}

function planOf({ place, failure, handler, release, hasRefund }: Shape): readonly StepDefinition[] {
  const reserve = (id: string, where: Shape["release"]): StepDefinition[] =>
    release === where ? [{ id, type: "echo", undo: "echo" }] : [];
  const alert = (after: string, where: Shape["handler"]): StepDefinition[] =>
    handler === where
      ? [{ id: "alert", type: "effect", input: "alert", dependencies: [after], trigger: "one_failed" }]
      : [];
  const charges: StepDefinition[] = [
    ...reserve("hold", "beside the payment"),
    { id: "voucher", type: "effect", input: "voucher", ...(hasRefund && { undo: "refund" }) },
    { id: "card", type: "effect", input: "card", ...(failure === "step timeout" && { timeoutMs: 100 }) },
  ];
  const workflow = [...sequential(...charges), ...alert("card", "beside the payment")];
  const child = { id: "payment", workflow, ...(failure === "child timeout" && { timeoutMs: 200 }) };
  const payment: readonly StepDefinition[] = {
    flat: charges,
    child: [child],
    grandchild: [{ ...child, workflow: [{ id: "inner", workflow }] }],
    "mapped child": [{ ...child, map: { over: [1] } }],
    "child with an undo": [{ ...child, undo: "refundAll" }],
  }[place];
  const steps = sequential(...reserve("reserve", "at the top"), ...payment, { id: "ship" });
  return [...steps, ...alert("ship", "at the top"), ...(place === "flat" ? alert("card", "beside the payment") : [])];
}

/** Fails the order `failures` times, and re-runs it after each. */
async function play({ flows, ended, recording }: Stage, shape: Shape, options: RerunOptions, failures: number) {
  const known = new Set<string>();
  /** The names of the effects that stand, by their keys. */
  const standing = new Map<string, unknown>();
  const surprises = new Set<string>();
  let isBroken = true;
  const executors: Executors = {
    effect: async ({ idempotencyKey: key, input, stepId, signal }) => {
      recording?.attempted(stepId, key);
      const fails = isBroken && input === "card";
      if (fails && shape.failure === "declined") throw Object.assign(new Error("declined"), { isFinal: true });
      if (known.has(key) || [...standing.values()].includes(input))
        surprises.add(`${known.has(key) ? "suppressed" : "repeated"} ${stepId}`);
      if (!known.has(key)) standing.set(key, input);
      known.add(key);
      if (fails && shape.failure.endsWith("timeout"))
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
      return key;
    },
    refund: ({ input }) => void standing.delete(String(input)),
    refundAll: () => standing.clear(),
    ship: () => (isBroken ? Promise.reject(new Error("sold out")) : null),
  };
  for (const [type, executor] of Object.entries(executors)) flows.register(type, executor);
  const id = await flows.start(planOf(shape));
  const unlisted: string[] = [];
  for (let round = 1; round <= failures; round += 1) {
    expect((await ended(id)).status).toBe("failed");
    isBroken = round < failures;
    surprises.clear();
    const preview = await flows.rerun(id, { ...options, dryRun: true });
    recording?.previewed(preview);
    const difference = await flows.rerun(id, options);
    expect(preview).toEqual(difference);
    await ended(id);
    const lists = { repeated: difference.mayTakeEffectTwice ?? [], suppressed: difference.keptKeys ?? [] };
    for (const surprise of surprises) {
      const [kind, step] = surprise.split(" ") as [keyof typeof lists, string];
      if (!lists[kind].some((name) => covers(name, step))) unlisted.push(surprise);
    }
  }
  await recording?.ended(flows, id, titleOf(shape));
  const paid = [...standing.values()].filter((name) => name !== "alert").map(String);
  return { status: (await ended(id)).status, paid: paid.toSorted(), unlisted };
}

function titleOf({ failure, handler, release, hasRefund }: Shape): string {
  const short = { none: "none", "beside the payment": "beside", "at the top": "top" };
  return `${failure}, handler ${short[handler]}, release ${short[release]}${hasRefund ? ", refund" : ""}`;
}

/** The name of a `workflow` step stands for all steps of its child. */
function covers(name: string, step: string): boolean {
  const last = name.split("/").at(-1) ?? "";
  return last === step || /^(payment|inner)/.test(last);
}

describe.each(PLACES)("an order that is paid in the place: %s", (place) => {
  const snapshot = `recorded-reruns/${place.replaceAll(" ", "-")}`;
  // An entry of a snapshot depends on the runs before it, so the sample has all shapes of one place.
  const hasAll = IS_WHOLE || place === "child";
  const shapes = hasAll ? [...shapesAt(place)] : sample([...shapesAt(place)], 7);
  const expectRecorded = async ({ text }: RerunRecording, file: string): Promise<void> => {
    if (hasAll) await expect(text).toMatchFileSnapshot(file);
  };

  it("is paid exactly once after two re-runs with keepKeys", { timeout: 120_000 }, async () => {
    const stage = { ...(await orchestrated()), recording: new RerunRecording() };
    for (const shape of shapes) {
      const expected = { status: "completed", paid: ["card", "voucher"], unlisted: [] };
      expect.soft(await play(stage, shape, { keepKeys: true }, 2), JSON.stringify(shape)).toEqual(expected);
    }
    await expectRecorded(stage.recording, `${snapshot}.keep-keys.txt`);
  });

  it("has each repeated or suppressed effect on its list after a plain re-run", { timeout: 120_000 }, async () => {
    const stage = { ...(await orchestrated()), recording: new RerunRecording() };
    for (const shape of shapes)
      expect
        .soft(await play(stage, shape, {}, 1), JSON.stringify(shape))
        .toMatchObject({ status: "completed", unlisted: [] });
    await expectRecorded(stage.recording, `${snapshot}.plain.txt`);
  });
});

describe("a half-paid child behind an undone step", () => {
  const shape: Shape = {
    place: "child",
    failure: "declined",
    handler: "none",
    release: "at the top",
    hasRefund: false,
  };

  it.each<[RerunOptions, readonly string[]]>([
    [{}, ["card", "voucher", "voucher"]],
    [{ keepKeys: true, from: "reserve" }, ["card", "voucher"]],
    [{ keepKeys: true, from: "payment" }, ["card", "voucher", "voucher"]],
    [{ keepKeys: true, inputs: { payment: { other: true } } }, ["card", "voucher", "voucher"]],
  ])("after %j has charged %j", async (options, paid) => {
    expect(await play(await orchestrated(), shape, options, 1)).toEqual({ status: "completed", paid, unlisted: [] });
  });

  it("is stored in a format that release 0.7.0 leaves alone, but only after keepKeys", async () => {
    const { flows, ended } = await orchestrated();
    const id = await flows.start([{ id: "payment", workflow: [{ id: "bad" }] }]);
    const formatAfter = async (options: RerunOptions): Promise<number | undefined> => {
      await ended(id);
      await flows.rerun(id, options);
      return (await flows.list({ ids: [id] }))[0]?.format;
    };
    expect([await formatAfter({}), await formatAfter({ keepKeys: true })]).toEqual([2, 6]);
  });
});

it.each([{}, { keepKeys: true }])("a re-run with %j warns of a failed child that was deleted", async (options) => {
  const { flows, ended } = await orchestrated();
  const id = await flows.start([{ id: "payment", workflow: sequential("echo", "bad") }]);
  await ended(id);
  const dryRun = { ...options, dryRun: true };
  expect(await flows.rerun(id, dryRun)).not.toHaveProperty("mayTakeEffectTwice");
  const child = (await flows.list()).find((run) => run.id !== id);
  expect.assert(child !== undefined);
  await flows.delete(child.id);
  expect(await flows.rerun(id, dryRun)).toMatchObject({ mayTakeEffectTwice: ["payment"] });
});
