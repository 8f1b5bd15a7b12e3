/** The public subpath `fractal-tree/dashboard`. */
export { dashboard } from "./dashboard/dashboard.js";
export { serveInspector } from "./dashboard/inspector/inspector.js";
export type { InspectorOptions } from "./dashboard/inspector/inspector.js";
export type { Dashboard } from "./dashboard/dashboard.js";
export type { Access, DashboardOptions, Rights } from "./dashboard/options.js";
export type { Listening, ListenOptions } from "./dashboard/listen.js";
