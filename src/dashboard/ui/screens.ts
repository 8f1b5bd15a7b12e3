/** The screens, by the first word of their route. */
import type { ComponentType } from "preact";
import type { Route } from "./router.js";
import { IncidentsScreen } from "./screens/incidents.js";
import { NodeScreen } from "./screens/node.js";
import { TreeScreen } from "./screens/tree.js";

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
  incidents: { view: IncidentsScreen, menu: { title: "Incidents", icon: "M2 12h4l3-8 6 16 3-8h4" } },
};

/** In the order of the keys 1, 2, 3, … */
export const MENU = Object.entries(SCREENS).flatMap(([name, { menu }]) => (menu ? [{ name, ...menu }] : []));
