/** The messages that no host on JetStream can do without, by the bare client: no tree, no lease, no state, nothing repeated. */
import { connect, type Msg, type NatsConnection } from "@nats-io/transport-node";
import { jetStreamLog } from "fractal-tree/nats";
import { pack } from "msgpackr";
import type { Reading } from "../harness/bench.js";
import { PAYLOAD } from "../harness/payload.js";
import { median, quantile } from "../harness/rows.js";
import { CLIENTS, contended } from "./locking.js";
import { connected, loaded, repeated, type Run, type Setting, several } from "./setting.js";
import { GENERATIONS, PARTICIPANTS } from "./telling.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

const BYTES = Buffer.from(pack(PAYLOAD));

/** Has one lock, and tells watchers; each request takes effect when its record has come back. */
export async function bareHost(setting: Setting): Promise<Run> {
  const transport = await connected(setting);
  const { connection } = transport as unknown as { readonly connection: NatsConnection };
  const [written, queue]: [Msg[], Msg[]] = [[], []];
  const record = (): void => {
    const request = written.shift() as Msg;
    const [, verb, watchers = 0] = request.subject.split(".");
    if (verb === "acquire" && queue.push(request) > 1) return;
    if (verb === "release" && queue.shift() !== undefined) queue[0]?.respond(BYTES);
    for (let place = 0; place < Number(watchers); place++) connection.publish(`told.${place}`, BYTES);
    request.respond(BYTES);
  };
  await new Promise<unknown>((caughtUp, failed) => {
    const log = jetStreamLog(transport).open("bench", { record, caughtUp, reset: failed, failed });
    const callback = (_: unknown, request: Msg): void => {
      written.push(request);
      log.append(request.data);
    };
    connection.subscribe("bare.>", { callback });
  });
  return async () => [];
}

export async function bareClients(setting: Setting): Promise<Run> {
  const all = await several(CLIENTS, () => connect({ servers: setting.servers, noAsyncTraces: true }));
  const [first, second] = all as [NatsConnection, NatsConnection];
  const alone = loaded(() => lock(first), [1], setting);
  const contend = contended(
    all.map((each) => () => lock(each)),
    setting,
  );
  const tell = await telling(first, second);
  return async (): Promise<Reading[]> => [
    ...(await alone()),
    ...(await contend()),
    {
      case: "from put() to its watcher, p95",
      unit: "ms",
      value: quantile(await repeated(setting.operations ?? 1_000, () => tell(1)), 0.95),
    },
    {
      case: "until 1,000 are told",
      unit: "ms",
      value: median(await repeated(Math.min(GENERATIONS, setting.operations ?? GENERATIONS), () => tell(PARTICIPANTS))),
    },
  ];
}

function ask(connection: NatsConnection, verb: string): Promise<Msg> {
  return connection.request(`bare.${verb}`, BYTES, { timeout: PATIENCE_MS });
}

async function lock(connection: NatsConnection): Promise<void> {
  await ask(connection, "acquire");
  await ask(connection, "release");
}

/** Returns what measures the time from a request until so many are told, milliseconds. */
async function telling(writer: NatsConnection, watcher: NatsConnection): Promise<(count: number) => Promise<number>> {
  let told: () => void;
  watcher.subscribe("told.*", { callback: () => told() });
  await watcher.flush();
  return async (count) => {
    const startedAtMs = performance.now();
    let left = count;
    const all = new Promise<number>(
      (resolve) => (told = () => (--left === 0 ? resolve(performance.now()) : undefined)),
    );
    await ask(writer, `tell.${count}`);
    return (await all) - startedAtMs;
  };
}
