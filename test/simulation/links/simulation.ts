/** Linked sites, for `npm run simulate -- --links`. */
import { compiledSimulation } from "../compiled-simulation.js";
import { simulateLinks } from "./links-run.js";
import { LINK_MUTATIONS } from "./mutations.js";

export const LINKS = compiledSimulation({
  what: "a head office and confined sites, whose queues linkTasks joins",
  folder: "test/simulation/links",
  copied: ["test/simulation/links", "test/simulation/fleet", "test/tasks/backlog/simulation"],
  mutations: LINK_MUTATIONS,
  unit: "tasks",
  replay: simulateLinks,
});
