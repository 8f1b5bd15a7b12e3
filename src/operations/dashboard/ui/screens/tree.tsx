/** The live tree, or the subtree that the route names: its sums, a map and the list of its nodes. */
import "./tree.css";
import type { TreeRow } from "../../../../inspection/view/tree-view.js";
import { hasFinished, isOfApplication, stateOf, toneOfNode, troubleOf } from "../../../observe/words.js";
import { count } from "../format.js";
import { Choice, Filter } from "../parts/controls.js";
import { Heading, Stats } from "../parts/layout.js";
import { Ancestors } from "../parts/node-state.js";
import { href, type Route } from "../router.js";
import { type Entry, flatten, tree } from "../tree.js";
import { SORTS, TreeGrid } from "./tree-grid.js";
import { TreeMap } from "./tree-map.js";

const SHOWN = new Map<string, (row: TreeRow) => boolean>([
  ["troubled", (row) => toneOfNode(row) !== "good"],
  ["busy", (row) => row.running + row.queued > 0],
  ["restarted", (row) => row.restarts > 0],
]);

export function TreeScreen({ id, query }: Route) {
  const top = id === "" ? tree.value.top : tree.value.entries.get(id);
  if (top === undefined)
    return (
      <Heading title={id || "Tree"} note={tree.value.top ? "The tree has no such node now." : "Reading the tree…"} />
    );
  const all = flatten(top);
  const hasMachines = all.some(({ row }) => row.machineState !== undefined);
  const isFlat = Boolean(query["q"] || query["show"] || query["sort"]);
  const closed = new Set(query["closed"]?.split(" "));
  const listed = isFlat ? selected(all, query) : closed.size === 0 ? all : flatten(top, closed);
  return (
    <>
      <Heading title={top.row.path} note={<Ancestors path={id} screen="tree" />}>
        {hasMachines && <a href={href("sequence", id)}>Sequence diagram</a>}
      </Heading>
      <Sums entries={all} />
      <TreeMap top={top} />
      <section class="card nodes" aria-label="Nodes">
        <header class="row">
          <Filter label="Filter by path, state or trouble" />
          <Choice
            label="Show"
            name="show"
            options={{ "": "All", troubled: "Troubled", busy: "Busy", restarted: "Restarted" }}
          />
          <span class="muted">
            {count(listed.length)} of {count(all.length)}
          </span>
        </header>
        <TreeGrid
          key={[query["q"], query["show"], query["sort"]].join()}
          entries={listed}
          hasMachines={hasMachines}
          closed={isFlat ? null : closed}
        />
      </section>
    </>
  );
}

function Sums({ entries }: { entries: readonly Entry[] }) {
  const sums = { good: 0, finished: 0, warning: 0, bad: 0, restarts: 0, running: 0, queued: 0 };
  for (const { row } of entries) {
    sums[hasFinished(row) ? "finished" : toneOfNode(row)] += 1;
    sums.restarts += row.restarts;
    sums.running += row.running;
    sums.queued += row.queued;
  }
  return (
    <Stats
      of={[
        ["Nodes", entries.length],
        ["Healthy", sums.good, "good"],
        ...(sums.finished > 0 ? [["Finished", sums.finished] as const] : []),
        ["Impaired", sums.warning, "warning"],
        ["Down", sums.bad, "bad"],
        ["Restarts", sums.restarts],
        ["Calls running", sums.running],
        ["Calls queued", sums.queued],
      ]}
    />
  );
}

function selected(all: readonly Entry[], { q = "", show = "", sort }: Route["query"]): readonly Entry[] {
  const words = q.toLowerCase().match(/!?[^\s!]+/g) ?? [];
  const isShown = SHOWN.get(show) ?? (() => true);
  const found = all.filter(({ row }) => isShown(row) && words.every((word) => matches(row, word)));
  const field = Object.values(SORTS).find((each) => each === sort);
  return field === undefined ? found : found.toSorted((left, right) => right.row[field] - left.row[field]);
}

const texts = new WeakMap<TreeRow, string>();

/** `!word` matches where the word is not. */
function matches(row: TreeRow, word: string): boolean {
  const text =
    texts.get(row) ??
    [row.path, stateOf(row), row.machineState, row.version, troubleOf(row), ...row.serves.filter(isOfApplication)]
      .join(" ")
      .toLowerCase();
  texts.set(row, text);
  return word.startsWith("!") ? !text.includes(word.slice(1)) : text.includes(word);
}
