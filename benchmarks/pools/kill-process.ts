/** A member that the benchmark `pools` may kill: of a pool, or of a plain NATS queue group. */
import { connect } from "@nats-io/transport-node";
import { createNode, memberPath } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { programInput, reportToParent } from "../harness/child-process.js";

const { servers, isPool } = programInput() as { readonly servers: string; readonly isPool: boolean };

if (isPool) {
  const transport = await connectNats({ servers, tree: "kill" });
  await createNode({
    path: memberPath("shop.orders"),
    transport,
    commands: { echo: (input: unknown) => input },
  }).start();
} else {
  const connection = await connect({ servers });
  connection.subscribe("echo", { queue: "orders", callback: (_, message) => void message.respond(message.data) });
  await connection.flush();
}
reportToParent({ ready: true });
