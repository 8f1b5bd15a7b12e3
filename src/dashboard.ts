/** The public subpath `fractal-tree/dashboard`. */
export { dashboard } from "./dashboard/dashboard.js";
export type { Dashboard } from "./dashboard/dashboard.js";
export type { Access, DashboardOptions, Rights } from "./dashboard/options.js";
export type { Listening, ListenOptions } from "./dashboard/listen.js";
