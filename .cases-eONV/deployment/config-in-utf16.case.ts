// A settings file in UTF-16, as Windows PowerShell's ">" writes it, is read, or refused with a message that names its encoding.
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
writeFileSync(file, "\ufeffroot: warehouse\r\nlogLevel: warn\r\n", "utf16le");
const { isValid, told } = await check(["--config", file]);
verdict(isValid ? told.includes("warehouse") : /UTF-?(8|16)/i.test(told), told.replace(file, "FILE"));
