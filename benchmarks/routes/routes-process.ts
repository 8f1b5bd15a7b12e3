/** A process of the benchmark `routes`: the root, a member of the pool, or a gateway that calls the pool. */
import { connect } from "@nats-io/transport-node";
import { createClient, createNode, memberPath, pool, poolAt } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { pack, unpack } from "msgpackr";
import { PATIENCE_MS } from "../../test/support/patience.js";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { type Call, drive, type Load } from "../commands/commands-load.js";
import { PAYLOAD } from "../harness/payload.js";

export interface ProcessInput {
  readonly servers: string;
  readonly tree: string;
  readonly role: "root" | "member" | "gateway";
  readonly route: "direct" | "tree" | "queue group";
  readonly members: number;
}

/** Asks a gateway to make calls, or any process for the CPU time that it has used, in microseconds. */
export type Question = { readonly load: Load; readonly operations: number } | { readonly cpu: true };

const POOL = "shop.orders";

const { servers, tree, role, route, members } = programInput() as ProcessInput;

async function startRoot(): Promise<null> {
  const transport = await connectNats({ servers, tree });
  const orders = pool("orders", { membersMin: members, direct: route === "direct" });
  const root = createNode({ path: "shop", transport, children: [orders], initTimeoutMs: PATIENCE_MS });
  await root.start();
  await root.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  await poolAt(root, POOL).untilReady({ timeoutMs: PATIENCE_MS });
  return null;
}

async function startMember(): Promise<null> {
  const transport = await connectNats({ servers, tree });
  await createNode({ path: memberPath(POOL), transport, commands: { echo: (input: unknown) => input } }).start();
  return null;
}

async function startGateway(): Promise<Call> {
  const client = createClient({ root: "shop", name: "gateway", transport: await connectNats({ servers, tree }) });
  return () => client.call(POOL, "echo", PAYLOAD);
}

async function startQueueMember(): Promise<null> {
  const connection = await connect({ servers });
  connection.subscribe(tree, {
    queue: "orders",
    callback: (_, message) => void message.respond(pack(unpack(message.data))),
  });
  await connection.flush();
  return null;
}

async function startQueueGateway(): Promise<Call> {
  const connection = await connect({ servers });
  return async () => unpack((await connection.request(tree, pack(PAYLOAD), { timeout: PATIENCE_MS })).data);
}

function start(): Promise<Call | null> {
  if (role === "root") return startRoot();
  if (role === "member") return route === "queue group" ? startQueueMember() : startMember();
  return route === "queue group" ? startQueueGateway() : startGateway();
}

const call = await start();
answerParent((message) => {
  const question = message as Question;
  if ("cpu" in question) return { cpuUs: process.cpuUsage().user + process.cpuUsage().system };
  if (call === null) throw new Error(`a ${role} makes no calls`);
  return drive(call, question.load, question.operations);
});
reportToParent({ ready: true });
