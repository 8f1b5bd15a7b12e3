/** Why the workstreams refuse a request. Whatever a refused decision has written into its draft is dropped. */
import { bytesOfData } from "../state/plain-data.js";
import type { Desk } from "./desk.js";
import type { Refused } from "./requests.js";

export type WorkstreamRefusalCode =
  | "UNKNOWN_GROUP"
  | "GROUP_EXISTS"
  | "GROUP_ENDED"
  | "GROUP_RUNNING"
  | "MERGE_NOT_FAILED"
  | "TOO_MANY_GROUPS"
  | "UNKNOWN_STREAM"
  | "STREAM_EXISTS"
  | "TOO_MANY_STREAMS"
  | "UNKNOWN_DEPENDENCY"
  | "CYCLIC_DEPENDENCIES"
  | "REGISTRATION_OFF"
  | "STALE_TOKEN"
  | "TOO_LARGE"
  | "NOT_RECEIVING"
  | "MAILBOX_FULL"
  | "UNKNOWN_RESOURCE"
  | "OVER_CAPACITY"
  | "RESOURCE_BUSY"
  | "TOO_MANY_GRANTS";

export function refuse(code: WorkstreamRefusalCode, message: string, details?: unknown): Refused {
  return { refusal: { code, message, ...(details !== undefined && { details }) } };
}

export function refuseLarge(desk: Desk, what: string, value: unknown): Refused | null {
  const [bytes, { valueBytesMax }] = [bytesOfData(value), desk.limits];
  if (bytes <= valueBytesMax) return null;
  const remedy = "write it to a file and hand over its path, or raise workstreams.valueBytesMax";
  return refuse("TOO_LARGE", `${what} has ${bytes} bytes, and may have ${valueBytesMax}; ${remedy}`);
}

export function unknownGroup(name: string): Refused {
  return refuse("UNKNOWN_GROUP", `there is no group ${name}: it was never opened, was removed, or ended too long ago`);
}

export function refuseUnknownStream(desk: Desk, group: string, id: string): Refused | null {
  if (desk.get(`streams ${group}`, id) !== undefined) return null;
  return refuse("UNKNOWN_STREAM", `group ${desk.group(group).name} has no stream ${id}`);
}
