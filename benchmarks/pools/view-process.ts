/** A tree and a client that looks at it, in one process, whose CPU is therefore that of both. */
import { Screen } from "../../src/cli/terminal/screen.js";
import { Top } from "../../src/cli/terminal/top.js";
import { TreePage } from "../../src/cli/terminal/tree-page.js";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { median } from "../harness/rows.js";
import { cpuPercent, startWideTree, type ViewInput } from "../harness/wide-tree.js";

const input = programInput() as ViewInput;
const { width, windowMs } = input;

async function viewMs(): Promise<number> {
  const startedAtMs = performance.now();
  const rows = await client.tree("root");
  const ms = performance.now() - startedAtMs;
  const whole = rows.filter(({ version }) => version === "1.0").length;
  if (whole !== 1 + width + width ** 2) throw new Error(`the view has only ${whole} whole rows`);
  return ms;
}

/** CPU for a frame of 50 lines, after news of 50 nodes and a key that changes all lines. */
function frameMs(filter = "", frames = 150): number {
  const page = new TreePage(view, () => ({}));
  const top = new Top({ pages: {}, allowsActions: false, changed() {}, quit() {} }, page);
  const screen = new Screen({ colors: true });
  for (const key of ["/", ...filter.split(""), "return"]) top.press(key);
  const rows = view.list();
  const times = Array.from({ length: frames }, (_, frame) => {
    const changed = rows.slice(50 * frame, 50 * (frame + 1));
    const startedAtMs = performance.now();
    page.take({ changed, removed: [] });
    top.press("ctrl-f");
    screen.update(top.frame({ columns: 160, rows: 50 }));
    return performance.now() - startedAtMs;
  });
  return median(times);
}

const { client } = await startWideTree(input);
const idle = await cpuPercent(windowMs);
const [first, ...later] = [await viewMs(), await viewMs(), await viewMs(), await viewMs()];
const view = await client.followTree("root");
const following = await cpuPercent(windowMs);
reportToParent([
  { case: "first whole view", unit: "ms", value: first },
  { case: "whole view", unit: "ms", value: median(later) },
  { case: "CPU while nobody looks", unit: "% of a core", value: idle },
  { case: "more CPU while it is followed", unit: "% of a core", value: following - idle },
  { case: "a frame of top", unit: "ms", value: frameMs() },
  { case: "a frame of top with a filter", unit: "ms", value: frameMs("sync") },
] satisfies Reading[]);
