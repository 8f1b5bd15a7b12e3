/** Opens everything that an application keeps in a folder. */
import { resolve } from "node:path";
import { logActors } from "../../actors/state/log/log-actors.js";
import { WaitTimeoutError } from "../../base/errors.js";
import { DELAY_MAX_MS } from "../../base/option-checks.js";
import { failures } from "../../log/raft/failures.js";
import { resolveRaftOptions } from "../../log/raft/options.js";
import { raftLogOf } from "../../log/raft/raft-log.js";
import { RaftMember } from "../../log/raft/raft-member.js";
import { Folder } from "../../log/raft/storage/folder.js";
import { isMarkedStopping } from "../../log/raft/storage/stop-mark.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { AppStorage } from "./app-storage.js";
import type { Closers } from "../closers.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { logStorage } from "./storage-log.js";

/** No other process can take a folder over, so a stall is no reason to give up its log. */
const SILENCE_MS = 3_600_000;

export async function openFolder(
  dir: string,
  transport: Transport,
  options: ResolvedAppOptions,
  closers: Closers,
  signal: AbortSignal,
): Promise<AppStorage> {
  const { name, logger } = options;
  const onWarning = (err: Error): void => logger.warn({ event: "app.folderWarning", app: name, err }, err.message);
  const raftOptions = { ...resolveRaftOptions({ dir, transport, silenceMs: SILENCE_MS, onWarning }), app: name };
  const folder = new Folder({ ...raftOptions, patience: signal }, transport);
  // Handlers still run after the log has failed, and the next process takes a free lock as proof that they have ended.
  closers.add(folder.retainLock());
  const log = closers.add(raftLogOf(new RaftMember(raftOptions, folder)));
  // The signal ends the wait after `startTimeoutMs`.
  await log.ready({ signal, timeoutMs: DELAY_MAX_MS }).catch((error: unknown) => {
    const isStillHeld = error instanceof WaitTimeoutError && !folder.isLocked && isMarkedStopping(raftOptions.dir);
    throw isStillHeld ? failures.inUse(raftOptions) : error;
  });
  const { logs } = await log.status();
  logStorage(options, resolve(dir), !Object.hasOwn(logs, name));
  const actors = closers.add(logActors(log));
  const revoked = new Promise<Error>((revoke) => {
    void log.ended.then((error) => error.reason === "closed" || revoke(error));
  });
  return {
    transport,
    log,
    actors,
    workflows: undefined,
    revoked,
    announceStop: () => folder.announceStop(),
    folderLock: folder.hasStrongLock ? "strong" : "weak",
  };
}
