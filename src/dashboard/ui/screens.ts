/** The screens, by the first word of their route. */
import type { ComponentType } from "preact";
import type { Route } from "./router.js";
import { ActorHistoryScreen } from "./screens/actor-history.js";
import { ActorScreen } from "./screens/actor.js";
import { ActorsScreen } from "./screens/actors.js";
import { AgreementScreen } from "./screens/agreement.js";
import { IncidentsScreen } from "./screens/incidents.js";
import { MachineScreen } from "./screens/machine.js";
import { MachinesScreen } from "./screens/machines.js";
import { NodeScreen } from "./screens/node.js";
import { RunScreen } from "./screens/run.js";
import { SchedulesScreen } from "./screens/schedules.js";
import { TaskScreen, TasksScreen } from "./screens/tasks.js";
import { TreeScreen } from "./screens/tree.js";
import { WorkflowsScreen } from "./screens/workflows.js";
import { GroupScreen, WorkstreamsScreen } from "./screens/workstreams.js";

interface Screen {
  readonly view: ComponentType<Route>;
  /** Its entry in the menu, with the path of an `Icon`. */
  readonly menu?: { readonly title: string; readonly icon: string };
  /** Or the screen whose entry is lit for it. */
  readonly under?: string;
}

export const SCREENS: Readonly<Record<string, Screen>> = {
  tree: {
    view: TreeScreen,
    menu: { title: "Tree", icon: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4" },
  },
  node: { view: NodeScreen, under: "tree" },
  agreement: {
    view: AgreementScreen,
    menu: { title: "Coordination", icon: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2" },
  },
  tasks: { view: TasksScreen, menu: { title: "Tasks", icon: "M3 7l2 2 4-4M3 17l2 2 4-4M13 7h8M13 17h8" } },
  task: { view: TaskScreen, under: "tasks" },
  workstreams: {
    view: WorkstreamsScreen,
    menu: { title: "Workstreams", icon: "M2 5c8 0 5 7 13 7M2 19c8 0 5-7 13-7M2 12h20M18 8l4 4-4 4" },
  },
  group: { view: GroupScreen, under: "workstreams" },
  workflows: { view: WorkflowsScreen, menu: { title: "Workflows", icon: "M3 3h8v7H3zM13 14h8v7h-8zM7 10v7.5h6" } },
  run: { view: RunScreen, under: "workflows" },
  incidents: { view: IncidentsScreen, menu: { title: "Incidents", icon: "M2 12h4l3-8 6 16 3-8h4" } },
  schedules: {
    view: SchedulesScreen,
    menu: { title: "Schedules", icon: "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18M12 7v5l3 3" },
  },
  machines: {
    view: MachinesScreen,
    menu: { title: "Machines", icon: "M3 4h8v6H3zM13 14h8v6h-8zM11 7h6v7M13 17H7v-7" },
  },
  machine: { view: MachineScreen, under: "machines" },
  actors: { view: ActorsScreen, under: "machines" },
  actor: { view: ActorScreen, under: "machines" },
  history: { view: ActorHistoryScreen, under: "machines" },
};

/** In the order of the keys 1, 2, 3, … */
export const MENU = Object.entries(SCREENS).flatMap(([name, { menu }]) => (menu ? [{ name, ...menu }] : []));
