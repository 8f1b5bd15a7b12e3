/** Marks a log as deliberately empty. An application takes a stream without any record for one that has lost its data. */
import { claim } from "../../../machines/log/record.js";
import { randomId } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";
import type { Log } from "../log.js";
import { encodeRecord } from "../record-codec.js";
import { replayLog } from "./image.js";
import type { Operation } from "./progress.js";
import { RESTORER } from "./restore-records.js";
import { Upload } from "./upload.js";

/** Writes one term without decisions. Resolves to false, and writes nothing, if the log has records. */
export async function beginEmptyLog(log: Log, name: string, operation: Operation): Promise<boolean> {
  const { place } = await replayLog(log, name, operation);
  if (place.index > 0) return false;
  const by = `${RESTORER}${randomId(Math.random, 12)}`;
  const lead = claim(place, { by, wallMs: realClock.wallNow(), termMin: 0 });
  const { term, after } = lead;
  const records = [encodeRecord(lead), encodeRecord({ kind: "resign", by, term, after: after + 1, heir: "" })];
  await new Upload(name, { by, term, after, records }, operation).run(log);
  return true;
}
