/** Reports the changes of streams that are lost although no handler has failed. */
import { describeConflict, type FileConflict } from "../../machines/workstreams/file-changes.js";
import type { Briefing } from "../../machines/workstreams/requests.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Line } from "./line.js";

interface Dependent {
  readonly line: Line;
  readonly id: string;
  readonly briefing: Briefing;
}

const LOGGED_FILES_MAX = 10;
/** A group's explanation has 500 characters, for a stream's id, its error and the note. */
const NOTED_ERROR_LENGTH_MAX = 350;
const ERROR_LENGTH_MIN = 100;

/** Warns that a workspace has only one version of files that two dependencies have changed. */
export function warnOfConflicts({ line: { node }, id, briefing }: Dependent, conflicts: readonly FileConflict[]): void {
  if (conflicts.length === 0) return;
  const { name: group } = briefing;
  const named = conflicts.slice(0, LOGGED_FILES_MAX);
  const files = named.map(({ path }) => path);
  coreOf(node)?.log.warn(
    { event: "workstream.conflict", path: node.path, group, stream: id, files, count: conflicts.length },
    `stream ${id} in group ${group} gets only the later version of each file: ${named.map(describeConflict).join("; ")}; make one of the two streams depend on the other`,
  );
}

/** Appends the first conflict to the message of a stream's error, which is shortened to leave room for it. */
export function withConflicts(message: string, conflicts: readonly FileConflict[]): string {
  const [first] = conflicts;
  if (first === undefined) return message;
  const more = conflicts.length > 1 ? `; ${conflicts.length} such files` : "";
  const note = ` (${describeConflict(first)}, and the workspace had only the later version${more})`;
  const lengthMax = Math.max(ERROR_LENGTH_MIN, NOTED_ERROR_LENGTH_MAX - note.length);
  return (message.length > lengthMax ? `${message.slice(0, lengthMax)}…` : message) + note;
}
