/**
 * Real pipes for a program's standard output and error. Node's own are sockets, on which Linux cannot open
 * `/dev/stdout`. The program holds each FIFO open for reading too, so it gets no SIGPIPE when its supervisor dies.
 */
import { execFile, spawn } from "node:child_process";
import { closeSync, constants, mkdtempSync, openSync, rmSync } from "node:fs";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { isMainThread } from "node:worker_threads";
import { FIFO_PREFIX, helperEnvironment } from "./watchdog.js";

export interface OutputPipe {
  /** The program's end. The caller closes it after the spawn. */
  readonly fd: number;
  readonly reader: Socket;
}

/** Returns two pipes, or none where they cannot be made. */
export async function openOutputPipes(): Promise<readonly OutputPipe[]> {
  if (process.platform !== "linux") return [];
  // A container with a read-only file system still has /dev/shm.
  return openIn(tmpdir())
    .catch(() => openIn("/dev/shm"))
    .catch(() => []);
}

async function openIn(parent: string): Promise<readonly OutputPipe[]> {
  const folder = mkdtempSync(join(parent, FIFO_PREFIX));
  const paths = [join(folder, "stdout"), join(folder, "stderr")];
  const pipes: OutputPipe[] = [];
  try {
    // The mode lets a program reopen its output after it has changed its user. The folder keeps other users out.
    await promisify(execFile)("mkfifo", ["-m", "622", ...paths], { env: helperEnvironment() });
    for (const path of paths) pipes.push(openPipe(path));
    return pipes;
  } catch (error) {
    for (const { fd, reader } of pipes) {
      closeSync(fd);
      reader.destroy();
    }
    throw error;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function openPipe(path: string): OutputPipe {
  const fd = openSync(path, constants.O_RDWR);
  try {
    return { fd, reader: readerOf(openSync(path, constants.O_RDONLY)) };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/** Takes over the descriptor. */
function readerOf(fd: number): Socket {
  if (isMainThread && process.versions["bun"] === undefined) return new Socket({ fd, writable: false });
  // Bun's sockets cannot read a FIFO, and a thread would close the socket's descriptor a second time at its exit.
  try {
    const relay = spawn("cat", { env: helperEnvironment(), detached: true, stdio: [fd, "pipe", "ignore"] });
    relay.on("error", () => {}).unref();
    if (relay.pid === undefined) throw new Error("cannot run cat");
    return relay.stdout as Socket;
  } finally {
    closeSync(fd);
  }
}
