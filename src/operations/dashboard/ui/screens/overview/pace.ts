import type { Read, ReadingName, ReadingParams } from "../../../../observe/model.js";
import { type Live, useReading } from "../../api.js";

/** The overview stays open for long, and its readings cost the root and the storage some work. */
const PAUSE_MS = 5_000;

export function useOverviewReading<Name extends ReadingName>(
  name: Name,
  params: ReadingParams<Name>,
): Live<Read<Name>> {
  return useReading(name, params, PAUSE_MS);
}
