/** The singleton of the workers. It writes with its token from its creation to its end, also while it stops. */
import { setTimeout as sleep } from "node:timers/promises";
import * as library from "fractal-tree";
import type { AppOptions } from "fractal-tree/app";
import type { ProcessJournal } from "../process-journal.js";
import type { AppEvent } from "./records.js";

const WRITE_MS = 100;
/** Long enough that a successor which did not wait for the end would overlap. */
const STOP_MS = 300;
/** Its first run on each replica crashes after this time, and restarts in place. */
const CRASH_MS = 10_000;

export function declareSingleton(journal: ProcessJournal<AppEvent>): Pick<AppOptions, "children"> {
  if (!hasSingletons()) return {};
  journal.write({ type: "singletonDeclared" });
  const start: library.NodeFactory = ({ path, transport, generation, token = 0 }) => {
    const node = library.createNode({ path, transport });
    const write = (): void => journal.write({ type: "singletonWrote", generation, token });
    const writing = setInterval(write, WRITE_MS);
    const crash = generation === 1 ? setTimeout(() => node.fail("a bad frame"), CRASH_MS) : undefined;
    node.onStop("flush", () => sleep(STOP_MS));
    node.on("node.ended", () => {
      clearInterval(writing);
      clearTimeout(crash);
      write();
    });
    write();
    return node;
  };
  return { children: [{ id: "feed", singleton: true, start }] };
}

/** The replicas may run an earlier release. One that knows the option points a plain node to `singleton()`. */
function hasSingletons(): boolean {
  const start: library.NodeFactory = ({ path, transport }) => library.createNode({ path, transport });
  try {
    library.createNode({
      path: "probe",
      transport: library.memoryTransport(),
      children: [{ id: "feed", singleton: true, start }],
    });
    return false;
  } catch (error) {
    return String(error).includes("singleton()");
  }
}
