/** The least that a durable answer takes: a plain `request()` whose responder first has a record come back from JetStream. */
import { connect, type Msg } from "@nats-io/transport-node";
import { jetStreamLog } from "fractal-tree/nats";
import { connected, loaded, type Run, type Setting } from "../agreement/setting.js";
import { CONTENDERS, WORKERS } from "./loads.js";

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
  const connection = await connect({ servers: setting.servers, noAsyncTraces: true });
  return loaded(() => connection.request("record", BYTES, { timeout: 60_000 }), [1, CONTENDERS, WORKERS], setting);
}
