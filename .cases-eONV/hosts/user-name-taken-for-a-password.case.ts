// With a connection string that has no password (the guide puts it in PGPASSWORD), an error still names the database that does not exist.
import { postgresActors } from "fractal-tree/actors";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { port } = await postgresServer();
const message = await postgresActors({ connectionString: `postgresql://postgres@127.0.0.1:${port}/postgres-prod` })
  .migrate()
  .then(() => "", String);
verdict(message.includes('"postgres-prod"'), message);
