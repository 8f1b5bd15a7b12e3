/** Watches that no supervisor restarts more often than it was told to, by counting its decisions anew. */
import type { SimulatedProcess } from "./process.js";
import type { SimulatedTree } from "./simulated-tree.js";

/** Restarts that come of a sibling, or of a new beginning, are part of another one. */
const UNCOUNTED: ReadonlySet<string> = new Set(["a sibling failed", "the supervisor restarted"]);

/** The same bounds as the runtime's defaults, written down again. */
const CHILD_INTENSITY = 3;
const SUPERVISOR_INTENSITY_MIN = 10;
const PERIOD_MS = 30_000;

export function watchBudgets(tree: SimulatedTree): void {
  tree.spawned.push((process) => watchBudget(tree, process));
}

function watchBudget({ plan, journal }: SimulatedTree, { path, name, node }: SimulatedProcess): void {
  const { supervision = {} } = plan.byPath.get(path) ?? {};
  const { periodMs = PERIOD_MS, childIntensity = CHILD_INTENSITY } = supervision;
  const violated = (what: string): void =>
    journal.violated("restart-budget", `${name} restarted ${what} within its period`);
  let restarts: { id: string; readonly atMs: number }[] = [];
  node.on("supervision.decided", ({ id, decision, exit, reason, atMs }) => {
    if (decision === "cooling") restarts = [];
    // A child of the same id that is declared anew has a count of its own; the supervisor's goes on.
    if (decision === "finished" || decision === "terminated") {
      for (const restart of restarts) if (restart.id === id) restart.id = `${id} before`;
    }
    if (decision !== "restarting" || exit === "dependencyDown" || UNCOUNTED.has(reason)) return;
    const declared = node.whichChildren().filter(({ remote }) => !remote).length;
    const intensity = supervision.intensity ?? Math.max(SUPERVISOR_INTENSITY_MIN, declared);
    restarts = restarts.filter((restart) => atMs - restart.atMs <= periodMs);
    restarts.push({ id, atMs });
    const ofChild = restarts.filter((restart) => restart.id === id).length;
    if (ofChild > childIntensity) violated(`${id} ${ofChild} times`);
    if (restarts.length > intensity) violated(`children ${restarts.length} times`);
  });
  node.on("state.changed", ({ state }) => {
    // Another attempt begins with a clean count.
    if (state === "CONNECTING") restarts = [];
  });
}
