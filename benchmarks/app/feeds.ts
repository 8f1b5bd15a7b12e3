/** The singletons of one replica of the benchmark. They start and stop at once, so a move shows only the runtime's time. */
import type { NodeFactory } from "fractal-tree";
import type { App } from "fractal-tree/app";
import { sharedNowMs } from "../../test/chaos/records.js";
import { type Load, sendEvents, type Sent } from "../actors/load.js";

export interface FeedRun {
  readonly path: string;
  readonly startedAtMs: number;
  endedAtMs: number | null;
}

export interface RunsFeeds {
  /** Declares the singletons `feed0`, `feed1` and so on. */
  declareFeeds(count: number): Promise<void>;
  feedRuns(): Promise<readonly FeedRun[]>;
  callFeed(path: string, load: Load): Promise<Sent>;
}

export function runsFeeds(app: App): RunsFeeds {
  const runs: FeedRun[] = [];
  return {
    declareFeeds: async (count) => {
      // Not at the top, because another part times the start of a replica.
      const { createNode } = await import("fractal-tree");
      const start: NodeFactory = ({ path, transport }) => {
        const run: FeedRun = { path, startedAtMs: sharedNowMs(), endedAtMs: null };
        const node = createNode({ path, transport, commands: { price: () => 7 } });
        node.on("node.ended", () => {
          run.endedAtMs = sharedNowMs();
        });
        runs.push(run);
        return node;
      };
      for (let n = 0; n < count; n++) await app.node.startChild({ id: `feed${n}`, singleton: true, start });
    },
    feedRuns: async () => runs,
    callFeed: (path, load) => sendEvents(() => app.node.call(path, "price"), load),
  };
}
