// The database needs three seconds to count a large kind: a client that waits for 30 seconds gets the count.
import { createClient, createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors } from "fractal-tree/actors";
import pg from "pg";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
// Stands in for millions of rows: each statement that counts takes three seconds.
const pool = new pg.Pool({ connectionString });
let counts = 0;
pool
  .on("error", () => {})
  .on("connect", (connection) => {
    const query = connection.query.bind(connection) as (...args: unknown[]) => Promise<unknown>;
    const slowed = async (...args: [string | { text: string }]) => {
      const text = typeof args[0] === "string" ? args[0] : args[0].text;
      if (isLarge && /count/i.test(text)) await (counts++, query("select pg_sleep(3)"));
      return query(...args);
    };
    Object.assign(connection, { query: slowed });
  });
let isLarge = false;

const device = actorKind("device", createMachine({ initial: "online", states: { online: {} } }));
const transport = memoryTransport();
const fleet = createNode({ path: "fleet", transport });
await fleet.start();
await actors(fleet).host([device], { state: postgresActors({ pool }) });
const devices = actors(createClient({ root: "fleet", name: "reports", transport })).of(device);
await devices.create("d-1");

isLarge = true;
const total = await devices.count({ timeoutMs: 30_000 }).then(({ total }) => total, String);
verdict(total === 1, { queriesStarted: counts, total });
