/** The singleton of the workers. It writes with its token from its creation to its end, also while it stops. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type NodeFactory } from "fractal-tree";
import type { AppOptions } from "fractal-tree/app";
import type { ProcessJournal } from "../process-journal.js";
import type { AppEvent } from "./records.js";

const WRITE_MS = 100;
/** Long enough that a successor which did not wait for the end would overlap. */
const STOP_MS = 300;
/** Its first run on each replica crashes after this time, and restarts in place. */
const CRASH_MS = 10_000;

export function declareSingleton(journal: ProcessJournal<AppEvent>, crashes: boolean): Pick<AppOptions, "children"> {
  journal.write({ type: "singletonDeclared" });
  const start: NodeFactory = ({ path, transport, generation, token = 0 }) => {
    const node = createNode({ path, transport });
    const write = (): void => journal.write({ type: "singletonWrote", generation, token });
    const writing = setInterval(write, WRITE_MS);
    const crash = crashes && generation === 1 ? setTimeout(() => node.fail("a bad frame"), CRASH_MS) : undefined;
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
