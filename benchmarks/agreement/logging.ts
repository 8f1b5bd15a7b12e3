/** The log by itself, and its floors. */
import { connect } from "@nats-io/transport-node";
import { elect, type Log, type Term } from "fractal-tree";
import { jetStreamLog } from "fractal-tree/nats";
import { pack, unpack } from "msgpackr";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { decodeRecord } from "../../src/log/record-codec.js";
import { PAYLOAD } from "../harness/payload.js";
import { connected, loaded, type Run, type Setting, several } from "./setting.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

export async function answering({ servers }: Setting): Promise<Run> {
  const connection = await connect({ servers });
  connection.subscribe("echo", { callback: (_, message) => void message.respond(pack(unpack(message.data))) });
  await connection.flush();
  return async () => [];
}

export async function requests(setting: Setting): Promise<Run> {
  const connection = await connect({ servers: setting.servers, noAsyncTraces: true });
  return loaded(
    async () => unpack((await connection.request("echo", pack(PAYLOAD), { timeout: PATIENCE_MS })).data),
    [1],
    setting,
  );
}

/** The engine alone: nobody leads, nothing is decided. */
export async function records(setting: Setting): Promise<Run> {
  let resolve = ignore;
  const heard = (): Promise<void> => new Promise((settle) => (resolve = settle));
  const reader = { record: () => resolve(), caughtUp: () => resolve(), reset: ignore, failed: ignore };
  const log = jetStreamLog(await connected(setting)).open("bench", reader);
  await heard();
  const append = (): Promise<void> => {
    log.append(pack(PAYLOAD));
    return heard();
  };
  return loaded(append, [1], setting);
}

export async function decisions(setting: Setting): Promise<Run> {
  const term = await leading(jetStreamLog(await connected(setting)));
  let count = 0;
  return loaded(() => set(term, `key ${count++ % 128}`, count), [1, 16, 128], setting);
}

/** Writes until a snapshot has begun, and watches the event loop until its last part is written. */
export async function snapshots(setting: Setting): Promise<Run> {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  let isWhole = false;
  const log = withParts(jetStreamLog(await connected(setting)), (step) => {
    if (step === "first") delay.enable();
    if (step === "last") isWhole = delay.disable();
  });
  const isSmoke = setting.length === "smoke";
  const term = await leading(log, isSmoke ? { snapshotEvery: 10 } : {});
  for (let at = 0; at < (isSmoke ? 1_000 : 100_000); at += 1_000)
    await several(1_000, (place) => set(term, `key ${at + place}`, { at, place }));
  const filler = new Uint8Array(4_096);
  return async () => {
    delay.reset();
    // oxlint-disable-next-line no-unmodified-loop-condition -- by the log
    for (isWhole = false; !isWhole;) await set(term, "filler", filler);
    return [{ case: "longest turn", unit: "ms", value: delay.max / 1e6 }];
  };
}

/** Tells of each part of a snapshot that is appended. */
export function withParts(log: Log, tell: (step: string) => void): Log {
  const open: Log["open"] = (name, reader) => {
    const opened = log.open(name, reader);
    const append = opened.append.bind(opened);
    opened.append = (bytes) => {
      const decoded = decodeRecord(bytes);
      if (decoded !== null && "content" in decoded) tell(decoded.content?.snapshot?.step ?? "");
      append(bytes);
    };
    return opened;
  };
  return { ...log, open };
}

async function leading(log: Log, options: { readonly snapshotEvery?: number } = {}): Promise<Term> {
  return (await elect("bench", { log, ...options }).next()).value as Term;
}

function set(term: Term, key: string, value: unknown): Promise<null> {
  return term.decide(() => ({ changes: [{ table: "values", key, value }], result: null }));
}

function ignore(): void {}
