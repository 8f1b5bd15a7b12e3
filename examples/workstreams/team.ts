/** A root that hosts the workstreams, and workers for them: in this process, or with `--processes` in processes of their own over NATS. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { createInterface } from "node:readline";
import { childProcess, createNode, memoryLog, memoryTransport, type Node } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { hosting, workstreams } from "fractal-tree/services";
import { developers } from "./developers.js";
import { reviewers } from "./reviewers.js";

/** `use` gets the root, and an empty directory that is removed afterwards. */
export async function withTeam(use: (team: Node, folder: string) => Promise<void>): Promise<void> {
  const scratch = await mkdtemp(join(tmpdir(), "team-"));
  await using _ = { [Symbol.asyncDispose]: () => rm(scratch, { recursive: true }) };
  const folder = join(scratch, "project");
  await mkdir(folder);
  if (process.argv.includes("--processes")) await onProcesses((team) => use(team, folder), scratch);
  else await inMemory((team) => use(team, folder));
}

async function inMemory(use: (team: Node) => Promise<void>): Promise<void> {
  await using team = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
  await team.start();
  await workstreams(team).work({ ...developers, ...reviewers });
  await use(team);
}

async function onProcesses(use: (team: Node) => Promise<void>, scratch: string): Promise<void> {
  await using server = await startServer(scratch);
  const data = { servers: server.url, tree: "examples" };
  const transport = await connectNats(data);
  await using _ = { [Symbol.asyncDispose]: () => transport.close() };
  const program = new URL(`worker${extname(import.meta.url)}`, import.meta.url);
  const start = childProcess(program, { data, env: { DOOMED_STREAM: "security" } });
  const children = ["ann", "bob"].map((id) => ({ id, start, startTimeoutMs: 60_000 }));
  await using team = createNode({ path: "team", transport, children, ...hosting(jetStreamLog(transport)) });
  await team.start();
  await team.until("SYNCHRONIZED");
  await use(team);
}

/** On a free port of this host; the program is `NATS_SERVER`, or the one on the PATH. */
async function startServer(store: string): Promise<AsyncDisposable & { readonly url: string }> {
  const server = spawn(process.env["NATS_SERVER"] ?? "nats-server", [
    "-js",
    "-sd",
    store,
    "-a",
    "127.0.0.1",
    "-p",
    "-1",
  ]);
  await once(server, "spawn").catch((cause: unknown) => {
    throw new Error("--processes needs nats-server: install it, or set NATS_SERVER to its path", { cause });
  });
  const exited = once(server, "exit");
  for await (const line of createInterface(server.stderr)) {
    const address = /client connections on (\S+)/.exec(line)?.[1];
    if (address !== undefined)
      return { url: `nats://${address}`, [Symbol.asyncDispose]: async () => void (server.kill() && (await exited)) };
  }
  throw new Error("nats-server has ended at once");
}
