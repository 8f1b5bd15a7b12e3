// A credentials file that was saved with Windows line ends works as the same file does with Unix ones.
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { nkeys } from "@nats-io/transport-node";
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { scratchFolder, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const manifest = new URL(import.meta.resolve("fractal-tree/package.json"));
const cli = new URL(JSON.parse(readFileSync(manifest, "utf8")).bin["fractal-tree"], manifest).pathname;
const port = await freePort();
await natsServer(port);
const servers = `nats://127.0.0.1:${port}`;
await createNode({ path: "shop", transport: await connectNats({ servers, tree: "shop" }) }).start();
const seed = new TextDecoder().decode(nkeys.createUser().getSeed());
const lines = [
  "-----BEGIN NATS USER JWT-----",
  "eyJ0eXAiOiJKV1QifQ.eyJuYW1lIjoidGVzdCJ9.c2ln",
  "------END NATS USER JWT------",
  "",
  "-----BEGIN USER NKEY SEED-----",
  seed,
  "------END USER NKEY SEED------",
  "",
];
function tree(end: string): Promise<string> {
  const file = `${scratchFolder()}/user.creds`;
  writeFileSync(file, lines.join(end));
  const args = [cli, "tree", "--tree", "shop", "--servers", servers, "--creds", file, "--timeout-ms", "30000"];
  return new Promise((resolve) =>
    execFile(process.execPath, args, (error, _, stderr) => resolve(error ? stderr : "works")),
  );
}
const [unix, windows] = await Promise.all([tree("\n"), tree("\r\n")]);
verdict(unix === "works" && windows === "works", { unix, windows });
