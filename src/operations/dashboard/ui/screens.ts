/** The screens, by the first word of their route. */
import type { ComponentType } from "preact";
import { laterScreen } from "./later-screen.js";
import type { Route } from "./router.js";
import { ActorHistoryScreen } from "./screens/actor-history.js";
import { ActorScreen } from "./screens/actor.js";
import { ActorsScreen } from "./screens/actors.js";
import { AgreementScreen } from "./screens/agreement.js";
import { IncidentsScreen } from "./screens/incidents.js";
import { LiveActorScreen, LiveActorsScreen } from "./screens/live-actors.js";
import { RoomScreen } from "./screens/live-rooms.js";
import { MachineScreen } from "./screens/machine.js";
import { MachinesScreen } from "./screens/machines.js";
import { NodeScreen } from "./screens/node.js";
import { FirstScreen } from "./screens/overview/overview.js";
import { TreeScreen } from "./screens/tree.js";
import { replicaPool } from "./tree.js";

interface Screen {
  readonly view: ComponentType<Route>;
  /** The title and the path of an `Icon`, for a screen that a menu has. */
  readonly title?: string;
  readonly icon?: string;
  /** The screen whose entry is lit if the menu has none for this one. */
  readonly under?: string;
}

export const SCREENS: Readonly<Record<string, Screen>> = {
  "": { view: FirstScreen, title: "Overview", icon: "M3 11l9-8 9 8M5 10v11h14V10M10 21v-6h4v6", under: "tree" },
  tree: { view: TreeScreen, title: "Tree", icon: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4" },
  node: { view: NodeScreen, under: "tree" },
  agreement: { view: AgreementScreen, title: "Coordination", icon: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2" },
  tasks: { view: laterScreen("TasksScreen"), title: "Tasks", icon: "M3 7l2 2 4-4M3 17l2 2 4-4M13 7h8M13 17h8" },
  task: { view: laterScreen("TaskScreen"), under: "tasks" },
  workstreams: {
    view: laterScreen("WorkstreamsScreen"),
    title: "Workstreams",
    icon: "M2 5c8 0 5 7 13 7M2 19c8 0 5-7 13-7M2 12h20M18 8l4 4-4 4",
  },
  group: { view: laterScreen("GroupScreen"), under: "workstreams" },
  workflows: { view: laterScreen("WorkflowsScreen"), title: "Workflows", icon: "M3 3h8v7H3zM13 14h8v7h-8zM7 10v7.5h6" },
  run: { view: laterScreen("RunScreen"), under: "workflows" },
  incidents: { view: IncidentsScreen, title: "Incidents", icon: "M2 12h4l3-8 6 16 3-8h4" },
  schedules: {
    view: laterScreen("SchedulesScreen"),
    title: "Schedules",
    icon: "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18M12 7v5l3 3",
  },
  machines: { view: MachinesScreen, title: "Machines", icon: "M3 4h8v6H3zM13 14h8v6h-8zM11 7h6v7M13 17H7v-7" },
  machine: { view: MachineScreen, under: "machines" },
  sequence: { view: laterScreen("MachineSequenceScreen"), under: "machines" },
  actors: {
    view: ActorsScreen,
    title: "Actors",
    icon: "M12 3l8 4v10l-8 4-8-4V7zM4 7l8 4 8-4M12 11v10",
    under: "machines",
  },
  actor: { view: ActorScreen, under: "actors" },
  "live-actors": { view: LiveActorsScreen, under: "actors" },
  "live-actor": { view: LiveActorScreen, under: "actors" },
  room: { view: RoomScreen, under: "actors" },
  history: { view: ActorHistoryScreen, under: "actors" },
};

const OF_TREE = ["tree", "agreement", "tasks", "workstreams", "workflows", "incidents", "schedules", "machines"];
/** The screens of the services that a root runs with `hosting`. */
export const OF_SERVICES = ["agreement", "tasks", "workstreams", "workflows", "schedules"];
const OF_APPLICATION = ["", "actors", "tasks", "workflows", "schedules", "incidents"];

/** In the order of the keys 1, 2, 3, … A key works also while its screen is folded away. */
export function numberedScreens(): readonly string[] {
  return replicaPool() ? OF_APPLICATION : OF_TREE;
}

export interface MenuEntries {
  readonly main: readonly string[];
  /** These are folded away. */
  readonly more: readonly string[];
}

/** A hidden screen keeps its key and its links. */
export function treeMenu(hidden: readonly string[]): MenuEntries {
  return { main: OF_TREE.filter((name) => !hidden.includes(name)), more: [] };
}

/** Folds away the screens of the tree that an application rarely needs, and those of its unused features. */
export function applicationMenu(unused: readonly string[]): MenuEntries {
  const main = OF_APPLICATION.filter((name) => !unused.includes(name));
  return { main, more: [...new Set([...unused, ...OF_TREE])].filter((name) => !main.includes(name)) };
}

/** The menu's entry that is lit for a screen. */
export function entryOf(screen: string): string {
  const under = SCREENS[screen]?.under;
  return under === undefined || numberedScreens().includes(screen) ? screen : entryOf(under);
}
