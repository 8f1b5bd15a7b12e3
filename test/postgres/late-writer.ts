/** Connects to the URL in its argument. At its parent's message it sends an insert, and gives that up. */
import { once } from "node:events";
import { Checkout } from "../../src/base/postgres/checkout.js";
import { createPool } from "../../src/base/postgres/database.js";

const CLIENT_TIMEOUT_MS = 4_000;

const pool = await createPool(process.argv[2], 1, CLIENT_TIMEOUT_MS);
const checkout = await Checkout.from(pool, 60_000);
process.send?.("connected");
await once(process, "message");
const outcome = await checkout.query("insert into orders default values", [], 300).then(() => "answered", String);
checkout.release(true);
process.send?.(outcome);
await once(process, "message");
