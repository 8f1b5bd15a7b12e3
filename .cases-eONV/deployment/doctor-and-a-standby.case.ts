// doctor does not say "ok" of a PostgreSQL standby, on which no run can be written.
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { postgresState } from "fractal-tree/workflows";
import pg from "pg";
import { verdict } from "./kit.js";
import { jetStreamServer } from "./nats.js";
import { postgresServer } from "./postgres.js";
const { connectionString, start, stop } = await postgresServer();
const pool = new pg.Pool({ connectionString });
await postgresState({ pool }).migrate();
writeFileSync(`${(await pool.query("show data_directory")).rows[0].data_directory}/standby.signal`, "");
await pool.end();
stop();
start();
const { url } = await jetStreamServer();
const command = fileURLToPath(new URL("dist/src/cli/main.js", import.meta.resolve("fractal-tree/package.json")));
const env = { ...process.env, FRACTAL_TREE_POSTGRES_URL: connectionString };
const { stdout } = spawnSync(process.execPath, [command, "doctor", "--tree", "shop", "--servers", url], {
  env,
  encoding: "utf8",
  timeout: 40_000,
});
const line = stdout.split("\n").find((each) => /^\S+\s+postgres\b/.test(each));
verdict(line !== undefined && !line.startsWith("ok"), line ?? stdout);
