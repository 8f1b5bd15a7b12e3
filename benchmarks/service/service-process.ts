/** The root or a worker of the benchmark `service`. */
import { cpuMicros } from "../actors/load.js";
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { CpuProfiler } from "../harness/cpu-profile.js";
import { Clients, type Pace } from "./clients.js";
import { plain, supervised } from "./implementations.js";

export interface ProcessSettings {
  readonly name: "root" | `worker${number}`;
  readonly folder: string;
  readonly isPlain: boolean;
  readonly servers: string;
  readonly groups: readonly string[];
}

export interface Measurable {
  cpuMicros(): Promise<number>;
  startProfile(): Promise<void>;
  /** The file's path is the prefix, followed by the process's name. */
  saveProfile(prefix: string): Promise<void>;
}

export type Action = "connect" | "send" | "replace";
export type Worker = Measurable & Record<Action, (pace: Pace) => Promise<void>>;

const { name, folder, isPlain, servers, groups } = programInput() as ProcessSettings;
const implementation = await (isPlain ? plain : supervised)(folder, servers);
const profiler = new CpuProfiler();
const measurable: Measurable = {
  cpuMicros: async () => cpuMicros(),
  startProfile: () => profiler.start(),
  saveProfile: (prefix) => profiler.save(`${prefix}-${name}.cpuprofile`),
};

if (name === "root") {
  await implementation.startRoot(groups);
  serveParent(measurable);
} else {
  const clients = new Clients(name, groups);
  const acceptor = await implementation.startWorker(clients);
  serveParent({
    ...measurable,
    connect: (pace) => clients.connect(acceptor, pace),
    send: (pace) => clients.send(pace),
    replace: (pace) => clients.replace(acceptor, pace),
  } satisfies Worker);
}
