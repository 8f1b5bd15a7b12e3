// A variable that ends in a carriage return, as from an environment file with Windows line ends, is taken, or refused so that the cause can be seen.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { freePort, verdict } from "./kit.js";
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
const { isValid, told } = await check([], { FRACTAL_TREE_MAX_WORKERS: "2500\r" });
verdict(isValid || (!told.includes("\r") && /\\r|\\u000d|carriage|line end/i.test(told)), told);
