/** What users have without a board: BullMQ on Redis, and compare-and-set on JetStream's key-value store. */
import { connect, type KV } from "nats";
import { type Run, type Setting, several } from "../agreement/setting.js";
import { requirePeer } from "../peers/moleculer.js";
import { contend, CONTENDERS, Flow, INPUT, WORKERS } from "./loads.js";

/** What is used of its types, which are not there until it is installed. */
interface BullMq {
  readonly Queue: new (name: string, options: object) => { addBulk(jobs: readonly object[]): Promise<unknown> };
  readonly Worker: new (
    name: string,
    run: () => Promise<unknown>,
    options: object,
  ) => { on(event: string, listener: () => void): void };
}

/** `servers` is the port of Redis. */
export async function bullMq({ servers, operations }: Setting): Promise<Run> {
  const { Queue, Worker } = requirePeer("bullmq") as BullMq;
  const connection = { host: "127.0.0.1", port: Number(servers) };
  const [queue, flow] = [new Queue("flow", { connection }), new Flow()];
  const options = { connection, concurrency: WORKERS, removeOnComplete: { count: 10_000 } };
  new Worker("flow", async () => 1, options).on("completed", flow.completed);
  return () =>
    flow.measure(operations ?? 5_000, (length) =>
      queue.addBulk(Array.from({ length }, () => ({ name: "flow", data: INPUT }))),
    );
}

/** One key has the number of the next task: who raises it has that task. */
export async function kvClaiming({ servers, operations }: Setting): Promise<Run> {
  const bucket = async (): Promise<KV> =>
    (await connect({ servers, noAsyncTraces: true })).jetstream().views.kv("tasks");
  await (await bucket()).put("next", "0");
  const clients = (await several(CONTENDERS, bucket)).map((own) => () => claimNext(own));
  return () => contend(operations ?? 200, clients);
}

async function claimNext(bucket: KV): Promise<string> {
  for (;;) {
    const next = await bucket.get("next");
    if (next === null) throw new Error("the key is gone");
    const raised = await bucket.update("next", `${Number(next.string()) + 1}`, next.revision).catch(() => null);
    if (raised !== null) return next.string();
  }
}
