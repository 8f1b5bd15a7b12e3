/**
 * Starts the replicas of an application in simulated processes. Only a replica can have a singleton, and `startApp` takes
 * no simulated transport. So this is the one file of the simulation that uses internal names.
 */
import { Closers } from "../../../src/app/closers.js";
import { type AppOptions, resolveAppOptions } from "../../../src/app/options/options.js";
import { Replica } from "../../../src/app/replica/replica.js";
import type { App } from "../../../src/app.js";
import type { SimulatedHost, SimulatedWorld } from "../../../src/testing/index.js";
import { simulatedLog } from "../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../log/simulation/simulated-server.js";

export class Replicas {
  readonly #server: SimulatedServer;

  constructor({ clock, random }: SimulatedWorld) {
    this.#server = new SimulatedServer(clock, random, { added: () => {}, cut: () => {} });
    this.#server.isCalm = true;
  }

  /** A replica whose start fails stops, as with `startApp`. */
  start(host: SimulatedHost, id: string, options: Omit<AppOptions, "storage">): App {
    const { clock, transport } = host;
    const resolved = resolveAppOptions({ ...options, storage: "postgres://simulated/events" });
    const log = simulatedLog(this.#server, host, { cutUntilMs: 0 });
    const replica = new Replica(
      { ...resolved, clock, path: `${options.name}.replicas.${id}` },
      { transport, log, actors: undefined, workflows: undefined },
      new Closers(clock, () => {}),
    );
    replica.start(new AbortController().signal).catch(() => replica.stop());
    return replica;
  }
}
