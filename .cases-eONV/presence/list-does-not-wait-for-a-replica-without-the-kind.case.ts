// The list of riders does not wait for a vanished replica that has only ever held drivers.
import { liveKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";
import { linkTo } from "./link.js";
import { postgresServer } from "./postgres.js";

const database = await postgresServer();
const link = await linkTo(database.port);
const rider = liveKind("rider", createMachine({}));
const driver = liveKind("driver", createMachine({}));
const web = await startApp({ name: "rides", storage: database.connectionString, failoverMs: 30_000 });
const fleet = await startApp({ name: "rides", storage: link.url, failoverMs: 30_000 });
await web.live.of(rider).start("ada", undefined);
await fleet.live.of(driver).start("car-1", undefined);
const before = (await web.live.of(rider).list()).length;

link.isCut = true;
const after = await web.live
  .of(rider)
  .list({ timeoutMs: 10_000 })
  .then((rows) => rows.length, String);
verdict(before === 1 && after === 1, { before, after });
