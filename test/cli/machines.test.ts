/** `fractal-tree machines export`. That the Mermaid text is right, docs/reference/machines.md shows, which is made of it. */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Statechart } from "../../machines/state/statechart.js";
import { machines } from "../../src/cli/machines/command.js";
import { runCli } from "./run-cli.js";

test("JSON has the transitions, and each SVG all states and events of its machine", async () => {
  const out = await mkdtemp(join(tmpdir(), "fractal-tree-machines-"));
  onTestFinished(() => rm(out, { recursive: true }));
  const charts = JSON.parse((await runCli(["machines", "export"])).stdout) as readonly Statechart[];
  const claimed = { from: "waiting", event: "task.claimed", guard: null, actions: [], to: "running" };
  expect(charts.find(({ id }) => id === "task")?.transitions).toContainEqual(claimed);
  await runCli(["machines", "export", "--format", "svg", "--out", out]);
  for (const { id, states, transitions } of charts) {
    const svg = await readFile(join(out, `${id}.svg`), "utf8");
    expect(svg.match(/(?<=data-state=")[^"]+/g)).toEqual(states.map(({ name }) => name));
    expect(transitions.filter(({ to, event }) => to !== null && !svg.includes(`>${event}`))).toEqual([]);
    expect(svg).not.toMatch(/NaN|undefined/);
  }
});

test("Mermaid is printed for one machine", async () => {
  const { stdout } = await runCli(["machines", "export", "task", "--format", "mermaid"]);
  expect(stdout).toMatch(/^stateDiagram-v2\n.*\n {2}waiting --> running : task.claimed/s);
});

test.for([
  [["export", "nope"], "NAME must be one of coordination, link"],
  [["export", "--format", "png"], "--format must be json, mermaid or svg, got 'png'"],
  [["export", "--format", "svg"], "needs one machine's name, or --out"],
] as const)("%j is refused", async ([args, message]) => {
  await expect(machines(args)).rejects.toThrow(message);
});
