/**
 * A real pipe for a program's standard input. Node's own is a socket, on which Linux cannot open `/dev/stdin`, and which
 * bash takes for a remote login. A FIFO would not do: opening it waits for a writer, and short input is closed by then.
 */
import { spawn } from "node:child_process";
import { closeSync, constants, openSync, readlinkSync } from "node:fs";
import { Socket } from "node:net";
import { isMainThread } from "node:worker_threads";
import { helperEnvironment } from "./watchdog.js";

export interface InputPipe {
  /** The program's end. The caller closes it after the spawn. */
  readonly fd: number;
  readonly writer: Socket;
  /** As /proc names it. */
  readonly name: string;
}

/**
 * Node cannot make a pipe, so a shell does, with `: |`. The inner shell keeps that pipe as descriptor 4, and prints its
 * pid. It ends when this process closes the outer shell's input, which it reads as descriptor 3.
 */
const HOLDER = "exec 3<&0; : | sh -c 'exec 4<&0; echo $$; read _ <&3'";

/** Returns null where no pipe can be made. */
export async function openInputPipe(): Promise<InputPipe | null> {
  // Bun's sockets cannot write to a pipe, and a thread would close the socket's descriptor a second time at its exit.
  if (process.platform !== "linux" || !isMainThread || process.versions["bun"] !== undefined) return null;
  return borrowPipe().catch(() => null);
}

async function borrowPipe(): Promise<InputPipe | null> {
  const holder = spawn("sh", ["-c", HOLDER], { env: helperEnvironment(), stdio: ["pipe", "pipe", "ignore"] });
  holder.on("error", () => {});
  try {
    for await (const pid of holder.stdout) return openBothEnds(`/proc/${Number(pid)}/fd/4`);
    return null;
  } finally {
    holder.stdin.destroy();
  }
}

function openBothEnds(path: string): InputPipe {
  const name = readlinkSync(path);
  const fd = openSync(path, constants.O_RDONLY);
  try {
    return { fd, name, writer: new Socket({ fd: openSync(path, constants.O_WRONLY), readable: false }) };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}
