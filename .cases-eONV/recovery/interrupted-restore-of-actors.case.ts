// A restore of the actors' files into JetStream that was interrupted is completed by running it again, as the runbook says, or the repeat names what is still missing.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, logActors } from "fractal-tree/actors";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { raftLog } from "fractal-tree/raft";
import { connect } from "nats";
import { createMachine } from "xstate";
import { scratchFolder, verdict } from "./kit.js";
import { jetStreamServer } from "./nats.js";

const cli = `${dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"))}/dist/src/cli/main.js`;
const run = (...args: string[]) =>
  new Promise<{ code: unknown; text: string }>((resolve) =>
    execFile(process.execPath, [cli, ...args], (error, out, err) =>
      resolve({ code: error?.code ?? 0, text: out + err }),
    ),
  );
const folder = scratchFolder();
const order = actorKind("order", createMachine({}));
const before = createNode({ path: "shop", transport: memoryTransport() });
await before.start();
await actors(before).host([order], { state: logActors(raftLog({ dir: `${folder}/data` }), { shards: 3 }) });
await Promise.all(Array.from({ length: 30 }, (_, at) => actors(before).of(order).create(`o-${at}`)));
await run("backup", `${folder}/saved`, "--actors", "--dir", `${folder}/data`);
await before.stop();

// The command is killed when it first turns to its second log.
const { url } = await jetStreamServer();
const restore = [
  "restore",
  ...readdirSync(`${folder}/saved`)
    .filter((name) => name.endsWith(".backup"))
    .sort()
    .map((name) => `${folder}/saved/${name}`),
  "--tree",
  "shop",
  "--servers",
  url,
];
const observer = await connect({ servers: url });
const streams = new Set<string>();
observer.subscribe("$JS.API.STREAM.CREATE.*", {
  callback: (_, { subject }) => void (streams.add(subject).size === 2 && first.kill("SIGKILL")),
});
await observer.flush();
const first = spawn(process.execPath, [cli, ...restore], { stdio: "ignore" });
await once(first, "exit");
const again = await run(...restore);
if (again.code !== 0 && /actors\.order\.[12]/.test(again.text)) verdict(true, again);

const transport = await connectNats({ servers: url, tree: "shop" });
const after = createNode({ path: "shop", transport });
await after.start();
await actors(after).host([order], { state: logActors(jetStreamLog(transport)) });
const total = await actors(after)
  .of(order)
  .count({ timeoutMs: 25_000 })
  .then(({ total }) => total, String);
verdict(total === 30, { total, of: 30, repeat: again.text.trim() });
