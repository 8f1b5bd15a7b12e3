// An application that has told pg to hand json and jsonb over as text, for its own tables, can still keep workflows in PostgreSQL.
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, workflows } from "fractal-tree/workflows";
import pg from "pg";
import { verdict, within } from "./kit.js";
import { postgresServer } from "./postgres.js";
for (const type of [pg.types.builtins.JSON, pg.types.builtins.JSONB]) pg.types.setTypeParser(type, (text) => text);
const { connectionString } = await postgresServer();
const node = createNode({ path: "billing", transport: memoryTransport() });
await node.start();
const errors: string[] = [];
const flows = workflows(node, {
  state: postgresState({ connectionString }),
  executors: { greet: () => "hello" },
  onError: (error) => errors.push(String(error)),
});
const read = async () => {
  await flows.run([{ id: "greet" }], { id: "first" });
  return [(await flows.get("first")).status, (await flows.list())[0]?.id].join();
};
const outcome = await within(25_000, read().catch(String));
verdict(outcome === "completed,first" && errors.length === 0, { outcome, error: errors[0] });
