/** Marks a group's folder with its format and owners, and finds what killed processes have left behind. */
import { join } from "node:path";
import { originOf } from "../../../machines/workstreams/requests.js";
import { WrongStateError } from "../../base/errors.js";
import { hasExited, processIdentity } from "../../log/process-identity.js";
import { namesIn, readJson, removeAll, writeAtomically } from "./file-system.js";

/** A folder without a mark has format 1, and is read as one whose parcels have no details. */
const FORMAT_VERSION = 2;
const FORMAT_FILE = "format.json";
/** Ends the name of the file beside a workspace that identifies the process working in it. */
export const OWNER_SUFFIX = ".owner";

interface Format {
  readonly version: number;
  /** See `Briefing`. */
  readonly logProcess?: string | undefined;
}

/** Returns whether the folder has a mark. @throws WrongStateError if a later release has written it */
export async function checkFormat(home: string): Promise<boolean> {
  const format = await readJson<Format>(join(home, FORMAT_FILE));
  if (format === null || format.version <= FORMAT_VERSION) return format !== null;
  throw new WrongStateError(
    `${home} has format ${format.version}, and this worker reads up to ${FORMAT_VERSION}; upgrade the worker`,
  );
}

export function writeFormat(home: string, logProcess: string | undefined): Promise<void> {
  return writeAtomically(
    join(home, FORMAT_FILE),
    JSON.stringify({ version: FORMAT_VERSION, logProcess } satisfies Format),
  );
}

export function markOwner(workspace: string): Promise<void> {
  return writeAtomically(workspace + OWNER_SUFFIX, JSON.stringify({ process: processIdentity() }));
}

/** A workspace is never resumed: the next attempt starts from the saved parcel. */
export async function removeDeadWorkspaces(home: string): Promise<void> {
  for (const { workspace, isDead } of await workspacesIn(home)) {
    if (!isDead) continue;
    await removeAll(workspace);
    await removeAll(workspace + OWNER_SUFFIX);
  }
}

interface Asker {
  readonly group: string;
  readonly hasGroup: (group: string) => Promise<boolean>;
}

/**
 * The folders of other groups that nothing can resume, and in which no process can still work. A group of another log is
 * known to be gone only if that log was in the memory of a process that has exited.
 */
export async function abandonedHomes(folder: string, { group, hasGroup }: Asker): Promise<readonly string[]> {
  const homes: string[] = [];
  for (const name of (await namesIn(folder)).filter((each) => /^\d/.test(each) && each !== group)) {
    const home = join(folder, name);
    const format = await readJson<Format>(join(home, FORMAT_FILE)).catch(() => null);
    if (format?.version !== FORMAT_VERSION || (await workspacesIn(home)).some(({ isDead }) => !isDead)) continue;
    const isOfThisLog = originOf(name) !== "" && originOf(name) === originOf(group);
    if (isOfThisLog ? !(await hasGroup(name)) : hasExited(format.logProcess ?? "")) homes.push(home);
  }
  return homes;
}

async function workspacesIn(
  home: string,
): Promise<readonly { readonly workspace: string; readonly isDead: boolean }[]> {
  const found = [];
  for (const name of (await namesIn(home)).filter((each) => each.endsWith(OWNER_SUFFIX))) {
    const owner = await readJson<{ readonly process: string }>(join(home, name));
    const workspace = join(home, name.slice(0, -OWNER_SUFFIX.length));
    if (owner !== null) found.push({ workspace, isDead: hasExited(owner.process) });
  }
  return found;
}
