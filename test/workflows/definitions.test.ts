/** What is refused before anything is written, the trigger rules, and handoff messages. */
import { readFileSync } from "node:fs";
import { Ajv2020 } from "ajv/dist/2020.js";
import { describe, expect, it } from "vitest";
import { type Tally, verdictOf } from "../../machines/workflows/trigger-rules.js";
import {
  HandoffProtocol,
  item,
  parallel,
  postgresState,
  resultOf,
  type TriggerRule,
  variable,
  workflows,
} from "../../src/workflows.js";
import { TRIGGER_RULES } from "../../machines/workflows/trigger-rules.js";
import { orchestrated } from "./kit.js";

const after = (id: string, ...dependencies: string[]) => ({ id, dependencies });
const docs = (name: string): string => readFileSync(new URL(`../../docs/${name}`, import.meta.url), "utf8");

it("refuses bad definitions with step, field and rule", async () => {
  const { flows } = await orchestrated();
  const cases: [unknown, string][] = [
    [
      [after("z", "a"), after("a", "b"), after("b", "c"), { id: "c", input: resultOf("a") }],
      "in a cycle: a → b → c → a",
    ],
    [[after("a", "x")], "step a depends on x, which is not a step"],
    [[after("a", "a")], "step a depends on itself"],
    [parallel("a", "a"), "two steps have the id a"],
    [[], "workflow.steps.length must be"],
    [undefined, "workflow must be an object"],
    [[null], "steps[0] must be an object"],
    [[{}], "steps[0].id must be a string"],
    [[{ id: "a[0]" }], "[ and ]"],
    [[{ id: "a", dependsOn: [] }], "steps[a].dependsOn must be one of the options id, type, dependencies"],
    [[{ id: "a", retry: { maxAttempts: 0 } }], "steps[a].retry.maxAttempts must be an integer >= 1, got 0"],
    [[{ id: "a", retry: { initialDelayMs: 9, maxDelayMs: 1 } }], "maxDelayMs must be >= initialDelayMs"],
    [[{ id: "a", trigger: "any" }], "steps[a].trigger must be one of all_success"],
    [[{ id: "a", node: "shop", needs: [] }], "steps[a].needs must be left out when node is set"],
    [[{ id: "a", node: "a..b" }], "steps[a].node must be"],
    [[{ id: "a", needs: [1] }], "steps[a].needs[0] must be"],
    [[{ id: "a", input: () => 1 }], "steps[0].input must be JSON, a Date, bytes or a bigint, got function"],
    [[{ id: "a", input: item() }], "steps[a].input.$from[0] must be one of variable, result"],
    [[{ id: "a", input: variable("x") }], "variables.x must be given, even if only as null, because step a needs it"],
    [[{ id: "a", map: { over: [], order: "depth" } }], "the whole result of a mapped step"],
    [
      [
        { id: "a", signal: "s" },
        { id: "b", signal: "s" },
      ],
      "steps[b].signal must be a name for which no other step waits",
    ],
    [[{ id: "a", workflow: [{ id: "b", timeoutMs: 0 }] }], "steps[a].workflow.steps[b].timeoutMs must be"],
    [[{ id: "a", workflow: "x" }], "there is no workflow x"],
  ];
  for (const [workflow, message] of cases) await expect(flows.start(workflow as never)).rejects.toThrow(message);
  expect(await flows.list()).toEqual([]);
});

it("refuses bad options", async () => {
  const { flows, a, b } = await orchestrated();
  expect(() => workflows(a, {})).toThrow("pass options only to the first call");
  expect(() => workflows(b, { state: postgresState({ leaseMs: 300 }), pollMs: 200 })).toThrow(
    "a third of the state's leaseMs",
  );
  expect(() => postgresState({ schema: 'a"; drop' })).toThrow("schema must be");
  await expect(flows.start(parallel("a"), { writes: [{ text: "select" }] })).rejects.toThrow(
    "the state is in the tree's store",
  );
  await expect(flows.list({ status: "done" as never })).rejects.toThrow("query.status must be one of");
  await expect(flows.pause("nothing")).rejects.toMatchObject({
    name: "OrchestrationError",
    code: "WORKFLOW_NOT_FOUND",
  });
});

describe("trigger rules", () => {
  const ENDS = { C: "completed", F: "failed", U: "upstream_failed", S: "skipped", o: "open" } as const;
  const verdict = (rule: TriggerRule, ends: string) => {
    const tally: Tally = { open: 0, completed: 0, failed: 0, upstream_failed: 0, skipped: 0 };
    for (const end of ends) tally[ENDS[end as "C"]] += 1;
    return verdictOf(rule, tally);
  };

  it.each(TRIGGER_RULES)("%s does what the reference's table says", (rule) => {
    const cells = (start: string) =>
      docs("reference/workflows.md")
        .split("\n")
        .find((line) => line.startsWith(`| ${start} `))
        ?.split("|")
        .slice(3, -1)
        .map((cell) => cell.trim()) ?? [];
    const words = { run: "run", skipped: "S", upstream_failed: "U", wait: "wait" };
    expect(cells("rule").length).toBeGreaterThan(5);
    expect(cells("rule").map((ends) => words[verdict(rule, ends)])).toEqual(cells(`\`${rule}\``));
  });

  it.each(TRIGGER_RULES)("%s decides as soon as no further end can change that, and no sooner", (rule) => {
    const letters = ["C", "F", "U", "S"];
    for (const known of letters.flatMap((one) => letters.map((other) => one + other))) {
      const [first, ...others] = new Set(letters.map((last) => verdict(rule, known + last)));
      expect(verdict(rule, `${known}o`), known).toBe(others.length === 0 && rule !== "all_done" ? first : "wait");
    }
  });
});

describe("a handoff", () => {
  const agents = { sourceAgentId: "a1", sourceAgentType: "parser", targetAgentId: "a2", targetAgentType: "analyzer" };
  const message = HandoffProtocol.create({
    ...agents,
    taskDescription: "Analyze",
    context: { shared: { a: 1 } },
    metadata: { b: 2 },
  });

  it("comes back as it was, with what a later minor version adds", () => {
    const later = { ...message, version: "1.7.0", more: [1] };
    expect(HandoffProtocol.deserialize(HandoffProtocol.serialize(later))).toEqual(later);
  });

  it.each([
    [{ version: "2.0.0" }, 'message.version must be 1.x.y, which this process reads, got "2.0.0"'],
    [{ timestamp: "today", target: { agentId: "a" } }, "Z; message.target must have required property 'agentType'"],
    [{ progress: { completedSteps: -1, totalSteps: 1 } }, "message.progress.completedSteps must be >= 0"],
    [{ metadata: { at: new Map() } }, "message.metadata.at must be JSON"],
  ])("is refused for %j", (change, text) => {
    expect(() => HandoffProtocol.validate({ ...message, ...change })).toThrow(text);
  });

  it("is refused if it is no JSON", () => {
    expect(() => HandoffProtocol.deserialize("{")).toThrow(expect.objectContaining({ name: "HandoffValidationError" }));
  });

  it("has its schema published, which is one of 2020-12", () => {
    const published = JSON.parse(docs("handoff.schema.json")) as object;
    expect(published).toEqual(HandoffProtocol.schema);
    expect(new Ajv2020({ strict: true }).validate(published, message)).toBe(true);
  });
});
