/** The program of a worker, as a thread or a process: digests the files that the board gives it. */
import { isMainThread, threadId } from "node:worker_threads";
import { createNode, type Node, runChild } from "../../../index.js";
import { connectNats } from "../../../nats.js";
import { type RunningTask, tasks } from "../../../services.js";
import { type FileDigest, FileDigester } from "../demo/files.js";

export interface DigesterData {
  readonly folder: string;
  /** Null for its parent's transport. */
  readonly nats: { readonly servers: string; readonly tree: string } | null;
}

export interface DigestOrder {
  readonly path: string;
  /** Its worker asks the root whether it is to die. */
  readonly isRisky: boolean;
}

// Ctrl-C reaches the whole process group; the demo ends its tree in order.
if (isMainThread) process.on("SIGINT", () => {});

await runChild(async (context) => {
  const { folder, nats } = context.data as DigesterData;
  const transport = nats === null ? context.transport : await connectNats(nats);
  const node = createNode({
    path: context.path,
    transport,
    logger: "silent",
    commands: { registered: () => registered },
  });
  const registered: Promise<void> = work(node, new FileDigester(folder));
  registered.catch(() => {});
  if (nats !== null) void node.ended.then(() => transport.close());
  return node;
});

async function work(node: Node, digester: FileDigester): Promise<void> {
  const digest = async ({ id, input }: RunningTask<DigestOrder>): Promise<FileDigest> => {
    if (input.isRisky && (await node.request<boolean>("isToDie", id, { timeoutMs: 60_000 }))) die();
    const digested = await digester.digest(input.path);
    await node.request("done", id, { timeoutMs: 60_000 });
    return digested;
  };
  await node.until("SYNCHRONIZED", { timeoutMs: 60_000 });
  await tasks(node).work({ digest, hello: () => (isMainThread ? `process ${process.pid}` : `thread ${threadId}`) });
}

/** With the task in its hands, and without a word to the board. */
function die(): never {
  if (isMainThread) process.kill(process.pid, "SIGKILL");
  process.exit(1);
}
