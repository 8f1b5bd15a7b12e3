/**
 * Contexts and messages are large for the transport or for a buffer, and nothing fails. Each event of a burst must get
 * its own answer, a watch must miss nothing, and a message that cannot be sent must hold up no other.
 */
import { pick } from "../../../workflows/simulation/dags.js";
import { LEASE_MS } from "../cluster.js";
import { CALM_MS, type Scenario, type Stage } from "../stage.js";

const SIZES = [
  { maxPayloadBytes: 16_384, ballastBytes: 3_000 },
  { maxPayloadBytes: 32_768, ballastBytes: 20_000 },
  { maxPayloadBytes: 1_048_576, ballastBytes: 100_000 },
];
const BURST = 20;

export const LARGE_VALUES: Scenario = {
  name: "large values",
  settings: (random) => ({ ...pick(random, SIZES), isDeleting: false }),
  play: async (stage) => {
    // The last shard moves when the last host has joined.
    await stage.clock.advance(LEASE_MS);
    await stage.finishWork();
    stage.callers.isUndisturbed = true;
    await watchedBurst(stage);
    if (stage.settings.maxPayloadBytes < 1_048_576) await largeMessages(stage);
    stage.callers.isUndisturbed = false;
  },
};

async function watchedBurst(stage: Stage): Promise<void> {
  const { workload, callers, cluster } = stage;
  const caughtUp = (): Promise<void> => stage.eventually(() => callers.watchBehind("a"));
  workload.watch(stage.pick([stage.client, ...cluster.hosts]), "a");
  await caughtUp();
  const caller = stage.pick([stage.client, ...cluster.hosts]);
  for (let count = 0; count < BURST; count++) {
    void stage.expectHarmless(workload.send(caller, "a", "add"), "in a burst", "own-answer");
  }
  await stage.finishWork();
  await caughtUp();
}

/** The actor `d` does not exist, so its messages become dead letters. */
async function largeMessages(stage: Stage): Promise<void> {
  const { workload, callers, client } = stage;
  const { maxPayloadBytes } = stage.settings;
  const [sender, other] = [stage.pick(["a", "b"]), stage.pick(["a", "b", "c"])];
  void workload.send(client, sender, "tell", { other, count: 1, paddingBytes: maxPayloadBytes }, "oversized");
  for (const id of workload.ids) {
    void workload.send(client, sender, "tell", {
      other: id,
      count: id === "d" ? 5 : 2,
      paddingBytes: maxPayloadBytes / 4,
    });
  }
  await stage.finishWork();
  await stage.settle(stage.expectHarmless(callers.deadLetters(client, CALM_MS), "for the dead letters", "messages"));
}
