/** A failing path of `testNode` is short, and the runs of a test repeat no needless work. */
import { expect, it } from "vitest";
import { assign, createMachine, sendParent } from "xstate";
import { sendToNode } from "../../src/index.js";
import { type NodeTestError, testNode } from "../../src/testing/index.js";
import { type Failure, shortened } from "../../src/testing/machine-nodes/failing-path.js";
import type { MachineRun } from "../../src/testing/machine-nodes/runs/machine-run.js";
import { failureOf, RACES, tree } from "./generated-kit.js";

/** A failure whose stack has no line of the user's. */
function failureAfter(path: readonly string[], texts: readonly string[], message: string): Failure {
  const run = { taken: path, looseIds: path, texts } as MachineRun;
  return { run, error: Object.assign(new Error(message), { stack: "" }) };
}

it.each([5, 7, 11])("leaves out whole rounds of %i steps", async (length) => {
  const replay = async (path: readonly string[]): Promise<Failure | null> => {
    const texts = path.map((id, index) => `${id} → s${index % length}`);
    return path.at(-1) === "boom" && path.length % length === 3 ? failureAfter(path, texts, "boom") : null;
  };
  const long = await replay(["start", ...Array<string>(5 * length + 1).fill("next"), "boom"]);
  expect((await shortened(long as Failure, [], replay)).run.taken).toEqual(["start", "next", "boom"]);
});

it("does not shorten a path into another failure", async () => {
  const replay = async (path: readonly string[]) =>
    failureAfter(path, path, path.includes("open") ? "an event cannot be sent: why" : "the node never starts: why");
  const { run } = await shortened(await replay(["start", "idle", "open", "send"]), ["start"], replay);
  expect(run.taken).toEqual(["start", "open", "send"]);
});

it("folds the ordinary arrivals of a long path, and replays that text", async () => {
  const ping = sendToNode("wall", { type: "ping" });
  const count = assign(({ context }: { context: { n: number } }) => ({ n: context.n + 1 }));
  const machine = createMachine({
    context: { n: 0 },
    initial: "idle",
    states: {
      idle: { on: { go: "playing" } },
      playing: { entry: ping as never, on: { back: { actions: [count, ping] as never } } },
    },
  });
  const wall = createMachine({ on: { ping: { actions: sendParent({ type: "back" }) } } });
  const create = tree({ machine, children: [{ id: "wall", machine: wall }] });
  const check = (_: unknown, { view }: { view: { context: { n: number } } }) => expect(view.context.n).toBeLessThan(8);
  const options = { ...RACES, events: [{ type: "go" }], check };
  const { message, path } = (await testNode(create, options).catch((error: unknown) => error)) as NodeTestError;
  expect(path).toHaveLength(19);
  expect(message).toContain("4. 15 arrivals in order (ping, back) → playing\n  5. top gets back from top.wall");
  expect(await failureOf(testNode(create, { ...options, replay: message }))).toBe(message);
  const unfolded = path.map((step, index) => `${index + 1}. ${step}`).join("\n");
  expect(await failureOf(testNode(create, { ...options, replay: unfolded }))).toBe(message);
});

it("builds a machine's copy once for all runs", async () => {
  const roots = new Set<unknown>();
  const entry = ({ self }: { self: unknown }): void =>
    void roots.add((self as { logic: { root: unknown } }).logic.root);
  const { paths } = await testNode(tree({ path: "a.b", machine: createMachine({ entry }) }));
  expect([paths > 1, roots.size]).toEqual([true, 1]);
});
