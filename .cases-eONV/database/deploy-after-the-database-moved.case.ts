// The database moves to a new server under the same address, and the old server stays up, read-only. A replica that starts later joins the running one.
import { startApp } from "fractal-tree/app";
import { verdict, within } from "./kit.js";
import { copyDatabase, logger, movableAddress, setReadOnly } from "./tools.js";
import { postgresServer } from "./postgres.js";

const [old, next] = [await postgresServer(), await postgresServer()];
const address = await movableAddress(old.port);
const options = { name: "shop", storage: address.url, logger };
const running = await startApp(options);
await running.store.put("before", 1);

await setReadOnly(old.connectionString, true);
copyDatabase(old.connectionString, next.connectionString);
address.target = next.port;
if ((await within(40_000, running.store.put("after", 2))) === "late")
  verdict(false, "the running replica does not write to the new server");

const start = await startApp({ ...options, startTimeoutMs: 30_000 }).then(() => "started", String);
verdict(start === "started", { runningReplica: running.health, newReplica: start });
