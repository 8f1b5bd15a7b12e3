/** Events between machines, for `npm run simulate -- --events`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { EVENT_MUTATIONS } from "./mutations.js";
import { simulateEvents } from "./events-run.js";

export const EVENTS = compiledSimulation({
  what: "numbered events through relays, pools and a singleton, and the log of their losses",
  folder: "test/simulation/events",
  copied: ["test/simulation/events", "test/simulation/fleet", "test/log/simulation"],
  mutations: EVENT_MUTATIONS,
  unit: "events",
  replay: simulateEvents,
});
