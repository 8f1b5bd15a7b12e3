// A process with a heap of 256 MB accepts 300,000 waiting tasks of one tenant, and another tenant's 20 tasks then start among the next 2,000.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const program = fileURLToPath(new URL("./tenants-process.mjs", import.meta.url));
const { stdout, stderr, signal } = spawnSync(
  process.execPath,
  ["--max-old-space-size=256", program, connectionString],
  { encoding: "utf8", timeout: 140_000 },
);

const saw = JSON.parse(/^saw (.*)/m.exec(stdout)?.[1] ?? "null");
verdict(
  saw?.samplesWaiting === 300 && saw.smallAmongNext === 20,
  saw ?? /^(\w*Error|FATAL ERROR).*/m.exec(stderr)?.[0] ?? `ended by ${signal}`,
);
