/** Opens the transport and the storage of an application, for each of the five set-ups. */
import { memoryLog } from "../log/memory-log.js";
import { memoryTransport } from "../transport/memory.js";
import type { AppStorage } from "./app-storage.js";
import type { Closers } from "./closers.js";
import type { ResolvedAppOptions } from "./options.js";

/** No other process can take a folder over, so a stall is no reason to give up its log. */
const FOLDER_SILENCE_MS = 3_600_000;

/** Each set-up's modules are loaded only when it is used. All that was opened is in `closers`, also after a failure. */
export async function openStorage(
  options: ResolvedAppOptions,
  closers: Closers,
  signal: AbortSignal,
): Promise<AppStorage> {
  const { address, name, clock, logger } = options;
  if (address.kind === "postgres") {
    const { openPostgres } = await import("./postgres-storage.js");
    return openPostgres(address.database, options, closers, signal);
  }
  if (address.kind === "jetstream") {
    const { openJetStream } = await import("./jet-stream-storage.js");
    return openJetStream(options, closers, signal);
  }
  const transport = closers.add(memoryTransport({ tree: name, clock }));
  if (address.kind === "memory")
    return { transport, log: memoryLog({ clock }), actors: undefined, workflows: undefined };
  const { raftLog } = await import("../raft/raft-log.js");
  const { logActors } = await import("../actors/state/log/log-actors.js");
  const onWarning = (err: Error): void => logger.warn({ event: "app.folderWarning", app: name, err }, err.message);
  const log = closers.add(raftLog({ dir: address.dir, transport, silenceMs: FOLDER_SILENCE_MS, onWarning }));
  await log.ready({ signal });
  return { transport, log, actors: closers.add(logActors(log)), workflows: undefined };
}
