/** Connects to the URL in its argument. At its parent's message it sends an insert, and gives that up. */
import { once } from "node:events";
import { Pool } from "pg";
import { Checkout } from "../../src/base/postgres/checkout.js";
import { createPool } from "../../src/base/postgres/database.js";

const CLIENT_TIMEOUT_MS = 4_000;

const [url, whoGivesUp] = process.argv.slice(2);
const isDriver = whoGivesUp === "driver";
const pool = isDriver
  ? new Pool({ connectionString: url, query_timeout: 1_000, options: "-c tcp_keepalives_idle=4" })
  : await createPool(url, 1, CLIENT_TIMEOUT_MS);
const checkout = await Checkout.from(pool, 60_000);
process.send?.("connected");
await once(process, "message");
const outcome = await checkout
  .query("insert into orders default values", [], isDriver ? 60_000 : 300)
  .then(() => "answered", String);
checkout.release(true);
process.send?.(outcome);
await once(process, "message");
