/** Reads the logs in a member's folder without starting the member. */
import { open } from "node:fs/promises";
import { join } from "node:path";
import type { Entry, Proposal, Saved } from "../../../../machines/raft/messages.js";
import { Roster, type RosterCommand, type RosterFact } from "../../../../machines/raft/roster.js";
import { RequestRefusedError } from "../../../base/errors.js";
import { type LogImage, Replay } from "../../backup/image.js";
import { codeOf } from "../../../base/mishaps.js";
import { realClock } from "../../../base/time/real-clock.js";
import { fromJson } from "../codec.js";
import { foundersOf } from "../identity.js";
import { fieldOf, payloadOf } from "../proposals.js";
import { ROSTER } from "../roster-group.js";
import type { ReadableFile } from "../storage/disk.js";
import { readableFile } from "../storage/readable-file.js";
import { type Contents, recover } from "../storage/wal-format.js";

/** Reads a folder without locking or changing it, so its member may be running. @throws RequestRefusedError, RaftMemberError */
export async function readFolder(dir: string): Promise<Contents> {
  const wal = await open(join(dir, "wal"), "r").catch((error: unknown) => {
    throw ["ENOENT", "ENOTDIR"].includes(codeOf(error)) ? noData(dir) : error;
  });
  try {
    return await contentsOf(await readableFile(wal), dir);
  } finally {
    await wal.close();
  }
}

/** @throws RaftMemberError */
export function contentsOf(wal: ReadableFile, dir: string): Promise<Contents> {
  return recover(wal, { member: `in ${dir}`, dir });
}

export function noData(dir: string): RequestRefusedError {
  const message = `${dir} holds no Raft data; give the folder of a member that has run, which contains the file "wal"`;
  return new RequestRefusedError({ code: "FOLDER_EMPTY", message });
}

export function logNamesOf({ groups }: Contents): readonly string[] {
  return [...groups.keys()].filter((name) => name !== ROSTER).toSorted();
}

/**
 * Replays all entries of a log that are on the disk. The saved commit index lags behind, so stopping there would lose
 * acknowledged writes.
 */
export function imageOf(name: string, { snapshot, entries }: Saved): LogImage {
  const replay = new Replay(name);
  for (const command of commandsIn([...snapshot.entries, ...entries])) {
    // An odd mark says that a reader has closed, and carries no record.
    if (fieldOf(command, "mark") % 2 === 0) replay.read(payloadOf(command));
  }
  return replay.image(realClock.wallNow());
}

/** Returns the membership as this member last knew it. */
export function rosterOf({ identity, groups }: Contents): Roster {
  const { snapshot, entries } = groups.get(ROSTER) as Saved;
  const roster = new Roster(foundersOf(identity));
  for (const entry of snapshot.entries) roster.set(fromJson((entry as Proposal).data) as RosterFact);
  for (const command of commandsIn(entries)) {
    const fact = roster.weigh(fromJson(payloadOf(command)) as RosterCommand, command.index);
    if (fact !== null) roster.set(fact);
  }
  return roster;
}

function commandsIn(entries: readonly Entry[]): readonly (Entry & Proposal)[] {
  return entries.filter((entry): entry is Entry & Proposal => entry.type === "command");
}
