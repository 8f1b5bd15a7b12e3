/** A real PgBouncer in transaction mode, in front of a test server. It listens on a socket in that server's folder. */
import { spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { signalChild, untilLogged } from "./nats-server.js";
import { type Postgres, serverUser } from "./postgres.js";
import { requiredProgram } from "../required-programs.js";

export interface PgBouncer extends AsyncDisposable {
  readonly connectionString: string;
}

/** Names the socket. No TCP port is opened. */
const PORT = 6432;

/** Each transaction gets another of the open server connections, and what it has left in its session is discarded. */
export async function startPgBouncer(
  { folder }: Postgres,
  database = `host=${folder}`,
  user = "test",
): Promise<PgBouncer> {
  const [settings, users] = [join(folder, "pgbouncer.ini"), join(folder, "pgbouncer-users")];
  await writeFile(users, `"${user}" ""\n`);
  await writeFile(
    settings,
    `[databases]
postgres = ${database}
[pgbouncer]
listen_port = ${PORT}
unix_socket_dir = ${folder}
auth_type = trust
auth_file = ${users}
pool_mode = transaction
server_round_robin = 1
server_reset_query_always = 1
log_connections = 0
log_disconnections = 0
`,
  );
  const child = spawn(await requiredProgram("PgBouncer"), [settings], serverUser());
  await untilLogged(child, "process up");
  return {
    connectionString: `postgresql://${user}@localhost:${PORT}/postgres?host=${folder}`,
    [Symbol.asyncDispose]: () => signalChild(child, "SIGKILL", true),
  };
}
