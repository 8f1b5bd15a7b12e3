/** Watches that one_for_all and rest_for_one begin anew with every sibling concerned: none goes on as it was. */
import type { Node } from "../../node-api/node.js";
import type { SimulatedProcess } from "./process.js";
import type { SimulatedTree } from "./simulated-tree.js";

/** Restarts that are part of another one. */
const CONSEQUENCES: ReadonlySet<string> = new Set(["a sibling failed", "the supervisor restarted"]);

export function watchStrategies(tree: SimulatedTree): void {
  tree.spawned.push((process) => watchStrategy(tree, process));
}

function watchStrategy({ plan, journal }: SimulatedTree, { path, name, node }: SimulatedProcess): void {
  const { strategy = "one_for_one" } = plan.byPath.get(path)?.supervision ?? {};
  if (strategy === "one_for_one") return;
  /** Which incarnation of each sibling is to end before a child starts again. */
  const concerned = new Map<string, ReadonlyMap<string, number>>();
  node.on("supervision.decided", ({ id, decision, reason }) => {
    if (decision === "restarting" && !CONSEQUENCES.has(reason)) concerned.set(id, siblingsOf(node, id, strategy));
    if (decision !== "started") return;
    const living = runningOf(node);
    for (const [sibling, generation] of concerned.get(id) ?? []) {
      if (living.get(sibling) !== generation) continue;
      journal.violated("strategy", `${name} starts ${id} again while ${sibling} goes on, by ${strategy}`);
    }
    concerned.delete(id);
  });
}

function siblingsOf(node: Node, id: string, strategy: "one_for_all" | "rest_for_one"): ReadonlyMap<string, number> {
  const order = node.whichChildren().map((child) => child.id);
  const isConcerned = (sibling: string): boolean =>
    sibling !== id && (strategy === "one_for_all" || order.indexOf(sibling) > order.indexOf(id));
  return new Map([...runningOf(node)].filter(([sibling]) => isConcerned(sibling)));
}

/** The incarnations that run. */
function runningOf(node: Node): ReadonlyMap<string, number> {
  const running = node.whichChildren().filter(({ remote, state }) => !remote && state === "running");
  return new Map(running.map(({ id, generation }) => [id, generation]));
}
