/** `testNode` with `races`: an old event that counts in a later round, on real nodes and in the model. */
import { describe, expect, it } from "vitest";
import { Explorer } from "../../src/testing/machine-nodes/explorer.js";
import type { Path } from "../../src/testing/machine-nodes/learned-graph.js";
import { searchLateRounds } from "../../src/testing/machine-nodes/model/late-rounds.js";
import { type RealStart, startWithRaces } from "../../src/testing/machine-nodes/model/real-start.js";
import { Visits } from "../../src/testing/machine-nodes/model/visits.js";
import { resolveSettings } from "../../src/testing/machine-nodes/options.js";
import { RaceRounds } from "../../src/testing/machine-nodes/races/race-rounds.js";
import { sample } from "../support/sample.js";
import { failureOf } from "./generated-kit.js";
import { ROUND_TREES, roundTest } from "./round-trees.js";

const REASON = "the check has failed: late";

/** Its runs fail at once, because shortening a long path would take most of the time. */
class PlainExplorer extends Explorer {
  override async roam(next: Parameters<Explorer["roam"]>[0]): Promise<void> {
    const failure = await this.probe(async (run) => {
      run.isChecked = true;
      for (let step = next(run); step !== undefined; step = next(run)) await run.take(step);
    });
    if (failure !== null) throw failure.error;
  }
}

describe.for(sample(Object.entries(ROUND_TREES), 2))("%s", ([, treeOf]) => {
  function prepare(isFaulty: boolean) {
    const { create, options, world } = roundTest(treeOf(isFaulty));
    const settings = resolveSettings({ ...options, outside: world } as never);
    return { settings, explorer: new PlainExplorer(create, settings) };
  }

  it("is found on real nodes", async () => {
    expect(await failureOf(new RaceRounds(prepare(true).explorer, 1).run(2_000))).toContain(REASON);
  });

  it("is found by the model, on a path that real nodes can take and the correct tree passes", async () => {
    const { settings, explorer } = prepare(true);
    let path: Path = [];
    let start!: RealStart;
    await explorer.probe(async (run) => void (start = await startWithRaces(run)));
    await explorer.probe(async (run) => {
      const visits = new Visits(run, settings, { start, suspectsMax: 1 });
      await searchLateRounds(visits, 60_000);
      path = visits.suspects[0] ?? [];
    });
    const follow = async (isFaulty: boolean) => {
      const failure = await prepare(isFaulty).explorer.probe(async (run) => {
        await startWithRaces(run);
        run.isChecked = true;
        for (const id of path) {
          const step = run.steps.find(({ looseId, id: exactId }) => (looseId ?? exactId) === id);
          if (step !== undefined) await run.take(step);
        }
      });
      return failure === null ? "passes" : String(failure.error);
    };
    expect(await follow(true)).toContain(REASON);
    expect(await follow(false)).toBe("passes");
  });
});

it("fails testNode with a path that marks the late event, and that replays", async () => {
  const { run } = roundTest(ROUND_TREES.repeatedReply(true));
  const failure = await failureOf(run({ maxSteps: 700 }));
  expect(failure).toContain(REASON);
  expect(failure).toMatch(/top gets chargeOk .*\[late\]/);
  expect(await failureOf(run({ replay: failure }))).toContain(REASON);
});
