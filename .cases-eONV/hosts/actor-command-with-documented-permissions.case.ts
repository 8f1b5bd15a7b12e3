// With the NATS permissions that the command's reference page prescribes, the actor commands print no warnings about denied subjects.
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { createNode } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { clientPermissions, connectNats } from "fractal-tree/nats";
import { createMachine } from "xstate";
import { scratchFolder, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";

const home = dirname(createRequire(import.meta.url).resolve("fractal-tree/package.json"));
const isDirect = readFileSync(`${home}/docs/reference/cli.md`, "utf8").includes("directTo");
const permissions = clientPermissions({
  tree: "shop",
  root: "shop",
  name: "cli",
  ...(isDirect && { directTo: ["*"] }),
});
const [port, dir] = [await freePort(), scratchFolder()];
writeFileSync(
  `${dir}/nats.conf`,
  `authorization ${JSON.stringify({
    timeout: 30,
    users: [
      { user: "app", password: "a" },
      { user: "cli", password: "c", permissions },
    ],
  })}`,
);
await natsServer(port, ["-c", `${dir}/nats.conf`]);
const nodes = await Promise.all(
  ["shop", "shop.host"].map(async (path) =>
    createNode({ path, transport: await connectNats({ servers: `nats://app:a@127.0.0.1:${port}`, tree: "shop" }) }),
  ),
);
for (const node of nodes) await node.start();
await actors(nodes[1]!).host([actorKind("order", createMachine({}))]);
await actors(nodes[0]!).of("order").create("o-1");

const run = (...args: string[]) =>
  new Promise<string>((resolve) =>
    execFile(
      process.execPath,
      [`${home}/dist/src/cli/main.js`, ...args, "--tree", "shop", "--servers", `nats://cli:c@127.0.0.1:${port}`],
      (_, __, err) => resolve(err),
    ),
  );
const warnings = (await run("actor", "kinds")) + (await run("actor", "send", "order", "o-1", "pay"));
verdict(!warnings.includes("PERMISSION_DENIED"), warnings.slice(0, 300));
