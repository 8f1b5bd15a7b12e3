// A folder that has accepted about a gigabyte of actors can be opened again after a clean stop. (It may reject writes beyond a limit instead.)
import { randomBytes } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { actorKind, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { scratchFolder, verdict } from "./kit.js";

const folder = `${scratchFolder()}/data`;
const scan = actorKind("scan", createMachine({ context: ({ input }) => ({ image: input as Uint8Array }) }));
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const options = {
  name: "archive",
  storage: `file:${folder}`,
  actors: [scan],
  logger: quiet,
  failoverMs: 300_000,
  startTimeoutMs: 300_000,
};
const sizeOf = (name: string): number => statSync(`${folder}/${name}`, { throwIfNoEntry: false })?.size ?? 0;
const largestFile = (): number => Math.max(...readdirSync(folder).map(sizeOf));

const first = await startApp(options);
const image = new Uint8Array(randomBytes(240_000));
let stored = 0;
try {
  while (stored < 6_000 && largestFile() < 2_170_000_000) {
    const ids = Array.from({ length: 20 }, (_, place) => `scan-${stored + place}`);
    await Promise.all(ids.map((id) => first.actors.of(scan).create(id, image, { timeoutMs: 300_000 })));
    stored += ids.length;
  }
} catch {
  // A folder may be full.
}
await first.stop();

const saw = { stored, megabytesOfActors: Math.round(stored * 0.24), largestFile: largestFile() };
const second = await startApp(options).catch((error: Error) =>
  verdict(false, { ...saw, error: error.message.replaceAll(folder, "DIR") }),
);
const { total } = await second.actors.of(scan).count({ timeoutMs: 300_000 });
verdict(total >= stored, { ...saw, total });
