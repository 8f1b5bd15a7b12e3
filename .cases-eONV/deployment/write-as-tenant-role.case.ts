// A step's write may take on a tenant's role for its transaction, as row-level security asks: the step completes.
import pg from "pg";
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, workflows } from "fractal-tree/workflows";
import { verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";
const { connectionString } = await postgresServer();
const node = createNode({ path: "shop", transport: memoryTransport() });
await node.start();
const admin = new pg.Pool({ connectionString }).on("error", () => {});
await admin.query("create role tenant; create table notes (text text); grant insert on notes to tenant");
const flows = workflows(node, { state: postgresState({ connectionString }) });
flows.register("note", ({ write }) =>
  write(async (sql) => {
    await sql.query("set local role tenant");
    await sql.query("insert into notes values ('hello')");
  }),
);
const end = await within(
  20_000,
  flows.run([{ id: "note" }]).then(({ status }) => status, String),
);
verdict(end === "completed" && (await admin.query("select from notes")).rowCount === 1, end);
