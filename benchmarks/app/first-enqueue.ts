/** What a new process spends until its first job is stored, as a script or a serverless function would. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { within } from "../../test/support/within.js";
import type { Reading } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";
import { Fleet, type Stage } from "./fleet.js";
import { PATIENCE_MS } from "./remote.js";

export interface EnqueueInput {
  readonly product: "connectApp" | "pg-boss";
  readonly connectionString: string;
  /** Of the application and its schema, or of the queue. */
  readonly name: string;
  /** The process creates the tables of pg-boss and its queue. */
  readonly prepares: boolean;
}

interface Traffic {
  connections: number;
  statements: number;
}

const PROGRAM = new URL("enqueue-process.ts", import.meta.url);
const STARTS = { smoke: 1, short: 5, long: 15 };
/** The types of the messages that run a statement in PostgreSQL's protocol: Query and Execute. */
const STATEMENTS = "QE";

export async function measureFirstEnqueue(stage: Stage, product: EnqueueInput["product"]): Promise<readonly Reading[]> {
  await using fleet = new Fleet(stage, "PostgreSQL");
  const input = { product, connectionString: stage.connectionString, name: fleet.name, prepares: false };
  if (product === "connectApp") await (await fleet.start()).stop();
  else await installPeers().then(() => enqueue({ ...input, prepares: true }));
  const { connections, statements } = await trafficOf(input);
  const readings: Reading[] = [
    { case: "first enqueue, connections", unit: "connections", value: connections },
    { case: "first enqueue, statements", unit: "statements", value: statements },
  ];
  for (let left = STARTS[stage.length]; left > 0; left--)
    readings.push({ case: "first enqueue, CPU", unit: "ms", value: await enqueue(input) });
  return readings;
}

/** Resolves with the CPU time of the process. */
async function enqueue(input: EnqueueInput): Promise<number> {
  await using program = forkProgram(PROGRAM, input);
  return ((await within(PATIENCE_MS, "the first enqueue", program.message())) as { cpuMs: number }).cpuMs;
}

/** Enqueues through a relay in front of the server's socket. */
async function trafficOf(input: EnqueueInput): Promise<Traffic> {
  const traffic = { connections: 0, statements: 0 };
  const socket = `${new URL(input.connectionString).searchParams.get("host")}/.s.PGSQL.5432`;
  await using relay = createServer((client) => {
    const server = connect(socket).on("error", () => client.destroy());
    client.on("error", () => server.destroy());
    client.pipe(server).pipe(client);
    count(client, traffic);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const { port } = relay.address() as AddressInfo;
  await enqueue({ ...input, connectionString: `postgresql://test@127.0.0.1:${port}/postgres` });
  return traffic;
}

/** A message is a byte for its type, and a length that includes itself. The first message has no type. */
function count(client: Socket, traffic: Traffic): void {
  traffic.connections += 1;
  let rest = Buffer.from(" ");
  client.on("data", (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= 5 && rest.length > rest.readInt32BE(1)) {
      if (STATEMENTS.includes(rest.toString("latin1", 0, 1))) traffic.statements += 1;
      rest = rest.subarray(1 + rest.readInt32BE(1));
    }
  });
}
