import type { History } from "../../../../machines/raft/history.js";
import { Replay } from "../../../../src/log/backup/image.js";
import { newIdentity, randomNumber, withHistory } from "../../../../src/log/raft/identity.js";
import { blocksOf, firstContents, type RaftClusterSettings } from "../../../../src/log/raft/recovery/new-cluster.js";
import type { Random } from "../../../../src/base/time/clock.js";
import { SimulatedDisk } from "./simulated-disk.js";

/** Returns a disk as a restore leaves it, with `value` as the key of the log `x`. Its history replays from the seed. */
export function restoredDisk(
  random: Random,
  {
    value,
    history,
    ...settings
  }: RaftClusterSettings & { readonly value: unknown; readonly history?: Partial<History> },
): SimulatedDisk {
  const image = new Replay("x").image(0);
  image.tables.apply({ table: "t", key: "k", value }, 0);
  const seeded = { id: randomNumber(random), term: 1, lastWriteMs: 0, createdMs: 0, ...history };
  const identity = withHistory(newIdentity({ ...settings, random }), seeded);
  const disk = new SimulatedDisk(random);
  disk.parts = blocksOf({ ...firstContents(settings, [image], 0), identity });
  return disk;
}
