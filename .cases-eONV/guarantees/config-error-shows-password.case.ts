// A mistake in the settings file is refused without printing the database's password, since that output goes to logs.
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { freePort, scratchFolder, verdict } from "./kit.js";
const manifest = new URL(import.meta.resolve("fractal-tree/package.json"));
const cli = new URL(JSON.parse(readFileSync(manifest, "utf8")).bin["fractal-tree"], manifest).pathname;
const connection = ["--tree", "shop", "--servers", `nats://127.0.0.1:${await freePort()}`];
const check = (args: string[], env = {}) =>
  new Promise<{ isValid: boolean; told: string }>((resolve) =>
    execFile(
      process.execPath,
      [cli, "serve", "--check", ...connection, ...args],
      { env: { ...process.env, ...env } },
      (error, stdout, stderr) => resolve({ isValid: error === null, told: stdout + stderr }),
    ),
  );
const file = `${scratchFolder()}/fractal-tree.yaml`;
writeFileSync(file, `postgres: postgresql://shop:hunter2secret@127.0.0.1:${await freePort()}/shop\n`);
const { told } = await check(["--config", file]);
verdict(!told.includes("hunter2secret"), told);
