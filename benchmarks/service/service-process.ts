/** The root or a worker of the benchmark `service`. */
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { Clients, type Pace } from "./clients.js";
import { plain, supervised } from "./implementations.js";
import { type Measurable, measurable, type ProcessSettings } from "./measurable.js";

export type Action = "connect" | "send" | "replace";
export type Worker = Measurable & Record<Action, (pace: Pace) => Promise<void>>;

const { name, folder, isPlain, servers, groups } = programInput() as ProcessSettings & {
  readonly groups: readonly string[];
};
const implementation = await (isPlain ? plain : supervised)(folder, servers);

if (name === "root") {
  await implementation.startRoot(groups);
  serveParent(measurable(name));
} else {
  const clients = new Clients(name, groups);
  const acceptor = await implementation.startWorker(clients);
  serveParent({
    ...measurable(name),
    connect: (pace) => clients.connect(acceptor, pace),
    send: (pace) => clients.send(pace),
    replace: (pace) => clients.replace(acceptor, pace),
  } satisfies Worker);
}
