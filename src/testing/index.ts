/** What the runtime is tested with, for users' tests too: virtual time, seeded randomness, a network full of faults. */
export { ActorTestError, NodeTestError } from "../base/errors.js";
export { actorPaths, testActor } from "./actors/test-actor.js";
export { testApp } from "./app/test-app.js";
export { nodePaths } from "./nodes/node-paths.js";
export { seededRandom } from "./world/prng.js";
export { SimulatedClock } from "./world/simulated-clock.js";
export { SkippingClock } from "./skipping-clock.js";
export { SimulatedNetwork } from "./world/simulated-network.js";
export { shrink } from "./simulation/shrink.js";
export { SimulatedWorld } from "./world/simulated-world.js";
export { simulate } from "./simulation/simulate.js";
export { blockConvergence, deadlockStreams, silenceStream } from "./workstream-faults.js";

export type { InvocationOutcome } from "../tree/statechart/model/stand-ins.js";
export type { ActorFault, ActorTestOptions, ActorUnderTest, ModelState } from "./actors/options.js";
export type { ActorTestPath, ActorTestReport } from "./actors/test-actor.js";
export type { TestApp, TestAppOptions } from "./app/test-app.js";
export type { NodeTestPath } from "./nodes/node-paths.js";
export type { NodeCheck, NodeTestOptions, NodeUnderTest } from "./nodes/options.js";
export type { RunOptions, SimulatedClockOptions } from "./world/simulated-clock.js";
export type { SimulatedHost } from "./world/simulated-host.js";
export type { NetworkFaults, NetworkOptions, NetworkStats, SimulatedHostOptions } from "./world/simulated-network.js";
export type { Here, ShakeOptions, SimulatedWorldOptions, WorldFault } from "./world/simulated-world.js";
export type { Invariant, Violation } from "./simulation/journal.js";
export type { Fault, FaultKind, FaultSchedule } from "./simulation/schedule.js";
export type { ShrinkOptions } from "./simulation/shrink.js";
export type { SimulationOptions, SimulationResult } from "./simulation/simulate.js";
export type { StreamFaultOptions } from "./workstream-faults.js";
