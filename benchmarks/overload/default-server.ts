/** A process that serves the operation `work` with its library's default options. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@nats-io/transport-node";
import { type Commands, createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { programInput, reportToParent } from "../harness/child-process.js";
import { createBroker } from "../peers/moleculer.js";
import { COMPUTE_MS, CONNECTIONS, QUERY_MS, type ServerInput } from "./default-services.js";
import { queryOnPgPool, queryOnTimers } from "./signal-queries.js";

const { servers, name, library, handlers, connectionString } = programInput() as ServerInput;
const connections: Promise<unknown>[] = Array.from({ length: CONNECTIONS }, () => Promise.resolve());
let turn = 0;

/** Queries take the connections in turn, and each waits for the one before it. */
function query(): Promise<unknown> {
  const index = turn++ % CONNECTIONS;
  const done = (connections[index] as Promise<unknown>).then(() => sleep(QUERY_MS));
  connections[index] = done;
  return done;
}

/** Blocks the event loop as a computation does, but uses no CPU time, so the machine's speed hardly matters. */
async function compute(): Promise<void> {
  await sleep(2);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, COMPUTE_MS);
}

const work = handlers === "shared connections" ? query : compute;

function treeCommands(): Commands {
  if (handlers === "obey their signal") return { work: queryOnTimers() };
  if (handlers === "obey their signal on a pg pool") return { work: queryOnPgPool(connectionString) };
  return { work };
}

if (library === "Moleculer") {
  const broker = createBroker(servers, "server", { namespace: name });
  broker.createService({ name: "search", actions: { work } });
  await broker.start();
} else if (library === "NATS queue group") {
  const connection = await connect({ servers });
  connection.subscribe(name, { queue: "members", callback: (_, request) => void work().then(() => request.respond()) });
  await connection.flush();
} else {
  const transport = await connectNats({ servers, tree: name });
  await createNode({ path: "shop.search", transport, commands: treeCommands(), logger: "silent" }).start();
}
reportToParent({});
