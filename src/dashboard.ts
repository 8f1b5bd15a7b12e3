/** The public subpath `fractal-tree/dashboard`. */
export { dashboard } from "./operations/dashboard/dashboard.js";
export { serveInspector } from "./operations/dashboard/inspector/inspector.js";
export type { InspectorOptions } from "./operations/dashboard/inspector/inspector.js";
export type { Dashboard } from "./operations/dashboard/dashboard.js";
export type { Access, DashboardOptions, Rights } from "./operations/dashboard/options.js";
export type { Listening, ListenOptions } from "./operations/dashboard/listen.js";
