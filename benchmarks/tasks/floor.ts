/** The least that a durable answer takes: a plain `request()` whose responder first has a record come back from JetStream. */
import { connect, type Msg } from "@nats-io/transport-node";
import { jetStreamLog } from "fractal-tree/nats";
import { connected, loaded, repeated, type Run, type Setting, several } from "../agreement/setting.js";
import type { Reading } from "../harness/bench.js";
import { contend, CONTENDERS, nap, overhead, timed, WORKERS } from "./loads.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

const BYTES = new Uint8Array(200);
const ignore = (): void => {};

/** The requests of one turn of the event loop share a record, as they do at the board. */
export async function recording(setting: Setting): Promise<Run> {
  const [turn, written]: [Msg[], Msg[][]] = [[], []];
  const record = (): void => written.shift()?.forEach((request) => request.respond(BYTES));
  let ready = ignore;
  const reader = { record, caughtUp: () => ready(), reset: ignore, failed: ignore };
  const log = jetStreamLog(await connected(setting)).open("bench", reader);
  await new Promise<void>((resolve) => (ready = resolve));
  const write = (): void => {
    log.append(Buffer.concat(turn.map(({ data }) => data)));
    written.push(turn.splice(0));
  };
  const connection = await connect({ servers: setting.servers });
  connection.subscribe("record", { callback: (_, request) => void (turn.push(request) === 1 && setImmediate(write)) });
  await connection.flush();
  return async () => [];
}

export async function recorded(setting: Setting): Promise<Run> {
  const request = await requester(setting);
  const load = loaded(request, [1, WORKERS], setting);
  const contenders = await several(CONTENDERS, () => requester(setting));
  return async () => [
    ...(await load()),
    ...(await contend(setting.operations ?? 2_400, contenders)).filter(({ unit }) => unit === "1/s"),
    await napping(request, Math.ceil((setting.operations ?? 800) / 16)),
  ];
}

/** With a connection of its own. */
async function requester({ servers }: Setting): Promise<() => Promise<string>> {
  const connection = await connect({ servers, noAsyncTraces: true });
  return async () => (await connection.request("record", BYTES, { timeout: PATIENCE_MS })).subject;
}

/** The best case: all workers end at the same moment, and one request brings their next tasks. */
async function napping(request: () => Promise<string>, rounds: number): Promise<Reading> {
  const plainMs = await timed(() => repeated(rounds, nap));
  return overhead("overhead", (await timed(() => repeated(rounds, () => request().then(nap)))) / plainMs);
}
