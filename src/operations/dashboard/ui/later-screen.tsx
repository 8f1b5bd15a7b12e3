/**
 * Loads `later-screens.ts`. That script must not have its own copy of a module with state, such as the route or Preact's
 * hooks. So `build.mjs` makes it take those modules from the page, which lends them here.
 */
import "./screens/machine-sequence.css";
import "./screens/run.css";
import * as preact from "preact";
import * as hooks from "preact/hooks";
import * as api from "./api.js";
import * as clock from "./clock.js";
import type * as Later from "./later-screens.js";
import * as controls from "./parts/controls.js";
import { useScript } from "./parts/layout-script.js";
import { Loaded } from "./parts/reading.js";
import * as router from "./router.js";
import * as stream from "./stream.js";
import * as tree from "./tree.js";

/** Returns a component that shows the screen of that name, once its script is there. */
export function laterScreen(name: keyof typeof Later): preact.ComponentType<router.Route> {
  Object.assign(globalThis, { lentModules: { preact, hooks, api, clock, controls, router, stream, tree } });
  return function LaterScreen(route) {
    const script = useScript<Record<typeof name, preact.ComponentType<router.Route>>>("later-screens.js");
    return <Loaded live={script}>{(screens) => preact.createElement(screens[name], route)}</Loaded>;
  };
}
