/** What `createNode`, `createClient` and `pool` add to the core. A node tells them in this order. */
import { CLIENTS } from "../clients/feature.js";
import { CONFINEMENT } from "../confinement/feature.js";
import { EVENTS } from "../events/feature.js";
import { INSPECTION } from "../inspection/feature.js";
import { INCIDENTS } from "../inspection/operating/witness.js";
import { MACHINES } from "../machine-nodes/feature.js";
import { DIRECT_ROUTES } from "../pools/direct/feature.js";
import { STREAMS } from "../streams/feature.js";
import type { Feature } from "../tree/node/node-parts.js";

export const FEATURES: readonly Feature[] = [
  MACHINES,
  EVENTS,
  CONFINEMENT,
  INCIDENTS,
  INSPECTION,
  STREAMS,
  DIRECT_ROUTES,
  CLIENTS,
];
