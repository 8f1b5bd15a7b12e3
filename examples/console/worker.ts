// A member of the pool. For each stream, it runs the program that its own arguments name.
import { createNode, memberPath, stopOnSignals, streamProgram } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { program, WORKERS } from "./contract.js";

const { NATS_URL = "nats://127.0.0.1:4222" } = process.env;
const [file, ...args] = process.argv.slice(2);
if (file === undefined) throw new Error("name a program, as in: worker.ts seq 1000000000");

const transport = await connectNats({ servers: NATS_URL, tree: "console" });
const worker = createNode({ path: memberPath(WORKERS), transport, concurrency: 8 }); // at most 8 programs at once
worker.serve(program, {
  async *run(_, { signal }) {
    yield* streamProgram(file, args, { signal });
  },
});
stopOnSignals(worker);
await worker.start();
await worker.ended;
await transport.close();
