/** Opens the transport and the storage of an application, for each of the five set-ups. */
import { measure } from "../../log/footprints.js";
import { memoryLog } from "../../log/memory-log.js";
import { memoryTransport } from "../../tree/transport/memory.js";
import type { AppStorage } from "./app-storage.js";
import type { Closers } from "../closers.js";
import { MemoryLimit } from "./memory-limit.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { memoryOfProcess } from "../../base/process-memory.js";
import { logStorage } from "./storage-log.js";

/** Each set-up's modules are loaded only when it is used. All that was opened is in `closers`, also after a failure. */
export async function openStorage(
  options: ResolvedAppOptions,
  closers: Closers,
  signal: AbortSignal,
): Promise<AppStorage> {
  const storage = await openSetUp(options, closers, signal);
  const limit = new MemoryLimit(measure(storage.log), memoryOfProcess(), options);
  return { ...storage, whyFull: () => limit.whyFull(), liveMemory: limit };
}

async function openSetUp(options: ResolvedAppOptions, closers: Closers, signal: AbortSignal): Promise<AppStorage> {
  const { address, name, clock } = options;
  if (address.kind === "postgres") {
    const { openPostgres } = await import("./postgres-storage.js");
    return openPostgres(address.database, options, closers, signal);
  }
  if (address.kind === "jetstream") {
    const { openJetStream } = await import("./jet-stream-storage.js");
    return openJetStream(options, closers, signal);
  }
  const transport = closers.add(memoryTransport({ tree: name, clock }));
  if (address.kind === "memory") {
    logStorage(options, "the memory of this process", true);
    return { transport, log: memoryLog({ clock }), actors: undefined, workflows: undefined };
  }
  const { openFolder } = await import("./folder-storage.js");
  return openFolder(address.dir, transport, options, closers, signal);
}
