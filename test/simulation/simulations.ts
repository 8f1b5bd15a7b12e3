/** Everything that `npm run simulate` can run: trees, or what a flag names. */
import { shrink } from "fractal-tree/testing";
import { LIVE } from "../actors/live/simulation/simulation.js";
import { ACTORS } from "../actors/simulation/simulation.js";
import { POOLS } from "../pools/simulation/simulation.js";
import { RAFT } from "../log/raft/simulation/simulation.js";
import { AGREEMENT_MUTATIONS, runAgreementMutation } from "../coordination/simulation/mutations/run-mutation.js";
import { tellServices } from "../coordination/simulation/tell.js";
import { BACKLOGS } from "../tasks/backlog/simulation/simulation.js";
import { TURNS } from "../tasks/backlog/turns/simulation.js";
import { BOARDS } from "../tasks/simulation/simulation.js";
import { WORKFLOWS } from "../workflows/simulation/simulation.js";
import { WORKSTREAMS } from "../workstreams/simulation/simulation.js";
import { CHILDREN } from "./children/simulation.js";
import { CLIENTS } from "./clients/simulation.js";
import { CONFINED } from "./confined/simulation.js";
import { DEPLOYS } from "./deploys/simulation.js";
import { EVENTS } from "./events/simulation.js";
import { explain } from "./explain.js";
import { FLEET } from "./fleet/simulation.js";
import { LINKS } from "./links/simulation.js";
import { MACHINES } from "./machines/simulation.js";
import type { MutationResult, MutationRun } from "./mutations/hunt.js";
import type { Mutation } from "./mutations/mutation.js";
import { MUTATIONS, runMutation } from "./mutations/run-mutations.js";
import { ROUTES } from "./routes/simulation.js";
import { PEAKS } from "./peaks/simulation.js";
import { UPGRADES } from "./upgrades/simulation.js";

export interface Simulation {
  /** What it simulates, for the usage. */
  readonly what: string;
  /** Answers each `SeedOrder` with a `SeedReport`. */
  readonly program: URL;
  /** The same among the compiled programs of test/support/programs.ts, which runs many seeds faster. */
  readonly compiled?: string;
  readonly mutations: readonly Mutation[];
  readonly runMutation: (mutation: Mutation, options: MutationRun) => Promise<MutationResult>;
  /** Replays one seed, and tells people what happened. */
  readonly tell: (seed: number, nodes: number) => Promise<{ readonly text: string; readonly isGood: boolean }>;
}

export const TREES: Simulation = {
  what: "a tree, a fleet, a peak and a faulty child for each seed",
  program: new URL("seed-worker.ts", import.meta.url),
  compiled: "test/simulation/seed-worker.js",
  mutations: [...MUTATIONS, ...FLEET.mutations, ...PEAKS.mutations, ...CONFINED.mutations],
  runMutation: (mutation, options) => {
    const part = [FLEET, PEAKS, CONFINED].find(({ mutations }) => mutations.includes(mutation));
    return (part?.runMutation ?? runMutation)(mutation, options);
  },
  tell: async (seed, nodes) => {
    const result = await shrink({ seed, nodes });
    if (result.broken.length > 0) return { text: explain(result, nodes), isGood: false };
    const fleet = await FLEET.tell(seed, nodes);
    if (!fleet.isGood) return fleet;
    const peak = await PEAKS.tell(seed, nodes);
    if (!peak.isGood) return peak;
    const confined = await CONFINED.tell(seed, nodes);
    if (!confined.isGood) return confined;
    return { text: `seed ${seed} broke nothing: ${result.nodes} nodes, ${result.steps} steps`, isGood: true };
  },
};

/** By their flags. */
export const SIMULATIONS: Readonly<Record<string, Simulation>> = {
  fleet: FLEET,
  peaks: PEAKS,
  confined: CONFINED,
  links: LINKS,
  machines: MACHINES,
  events: EVENTS,
  deploys: DEPLOYS,
  children: CHILDREN,
  pools: POOLS,
  routes: ROUTES,
  tasks: BOARDS,
  backlog: BACKLOGS,
  turns: TURNS,
  workstreams: WORKSTREAMS,
  agreement: {
    what: "logs with locks, barriers, elections and a store on them",
    program: new URL("../coordination/simulation/seed-worker.ts", import.meta.url),
    compiled: "test/coordination/simulation/seed-worker.js",
    mutations: AGREEMENT_MUTATIONS,
    runMutation: runAgreementMutation,
    tell: tellServices,
  },
  workflows: WORKFLOWS,
  actors: ACTORS,
  live: LIVE,
  upgrades: UPGRADES,
  raft: RAFT,
  clients: CLIENTS,
};
