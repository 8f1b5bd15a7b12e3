/** Runs the chat of the guide to live actors as it is printed, so a case accepts a change of the library or of the guide. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import { WebSocket } from "ws";
import { freePort, sleep, untilListening } from "./kit.js";

const root = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));
const guide = readFileSync(join(root, "docs/guides/live-actors.md"), "utf8");
const folder = resolve(mkdtempSync("chat-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
for (const [, name, code] of guide.matchAll(/```ts\n\/\/ (\S+\.mts)\n([^]*?)```/g))
  writeFileSync(join(folder, name!), code!);

export async function chatReplica(databaseUrl: string) {
  const port = await freePort();
  const env = { ...process.env, DATABASE_URL: databaseUrl, PORT: String(port) };
  const child = spawn(process.execPath, ["--import", "tsx", "server.mts"], { cwd: folder, env, stdio: "ignore" });
  process.on("exit", () => child.kill("SIGKILL"));
  await untilListening(port).catch(() => untilListening(port));
  return { port, child };
}

/** A member, who notes which of `words` have reached it. */
export async function member(port: number, name: string, words: readonly string[]) {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/${name}`);
  const heard = new Set<string>();
  socket.on("message", (data: Buffer) => words.forEach((word) => data.includes(word) && heard.add(word)));
  await once(socket, "open");
  socket.on("error", () => {});
  return { socket, heard };
}

export async function eventually(ms: number, holds: () => boolean): Promise<boolean> {
  for (const endMs = Date.now() + ms; !holds() && Date.now() < endMs;) await sleep(50);
  return holds();
}
