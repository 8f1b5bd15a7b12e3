import { LiveRun } from "./live-run.js";
import { RoomRun } from "./rooms/room-run.js";

/** Half of the seeds test rooms. They alternate in pairs, because odd and even seeds have different networks. */
export function runOf(seed: number): LiveRun | RoomRun {
  return seed % 4 < 2 ? new LiveRun(seed) : new RoomRun(seed);
}
