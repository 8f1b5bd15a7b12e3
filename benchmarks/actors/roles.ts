/** The roles that a process of the benchmark can play, by name. */
import { backlog } from "./backlog.js";
import { dbosQueue, handoffs } from "./handoffs.js";
import { local } from "./local.js";
import { sleeping } from "./sleeping.js";
import { caller, host, root } from "./tree.js";

export const ROLES = { local, sleeping, backlog, handoffs, dbosQueue, root, host, caller };

export type RoleName = keyof typeof ROLES;
export type InputOf<Name extends RoleName> = Parameters<(typeof ROLES)[Name]>[0];
