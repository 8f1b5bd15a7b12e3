// A host with little memory and a low maxAwake has created 1,500 conversations of 100 kB. After two days offline, it fires their overdue timers without running out of memory.
import { spawnSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const program = fileURLToPath(new URL(`./chat-${process.pid}.mjs`, import.meta.url));
process.on("exit", () => rmSync(program));
writeFileSync(
  program,
  `
  import { setTimeout as sleep } from "node:timers/promises";
  const [connectionString, step] = process.argv.slice(2);
  const now = Date.now;
  if (step === "later") Date.now = () => now() + 2 * 86_400_000;
  const { createNode, memoryTransport } = await import("fractal-tree");
  const { actorKind, actors, postgresActors } = await import("fractal-tree/actors");
  const { createMachine } = await import("xstate");
  const conversation = actorKind("conversation", createMachine({
    context: () => ({ transcript: "hello ".repeat(17_000) }),
    initial: "open",
    states: { open: { after: { 86_400_000: "archived" } }, archived: {} },
  }));
  const chat = createNode({ path: "chat", transport: memoryTransport() });
  await chat.start();
  await actors(chat).host([conversation], { state: postgresActors({ connectionString }), maxAwake: 2 });
  const conversations = actors(chat).of(conversation);
  if (step === "create") for (let at = 0; at < 1_500; at += 10) await Promise.all(Array.from({ length: 10 }, (_, more) => conversations.create("c-" + (at + more))));
  else while ((await conversations.count({ state: "archived", timeoutMs: 60_000 })).total < 1_500) await sleep(500);
  process.exit(0);`,
);

function run(step: string): string {
  const { status, stderr } = spawnSync(
    process.execPath,
    ["--max-old-space-size=200", program, connectionString, step],
    { encoding: "utf8", timeout: 70_000 },
  );
  return status === 0 ? "finished" : (/FATAL ERROR.*|\w*Error.*/.exec(stderr)?.[0] ?? "did not finish");
}
const [created, later] = [run("create"), run("later")];
verdict(created === "finished" && later === "finished", { created, later });
