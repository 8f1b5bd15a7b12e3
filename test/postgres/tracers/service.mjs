/** A replica that starts within a request, runs each kind of handler once well and once with a bug, and then idles. */
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";
import { fromPromise, setup } from "xstate";
import { actorKind, operation, startApp } from "../../../dist/src/app.js";
import { contract } from "../../../dist/src/index.js";
import { workstreams } from "../../../dist/src/services.js";

// The library's copy. This folder's is newer than dd-trace's own, and would not find its provider.
const { trace } = createRequire(new URL("../../../package.json", import.meta.url))("@opentelemetry/api");

const [setupModule, storage, idleMs] = process.argv.slice(2);
const { telemetry } = await import(setupModule);
const sentry = setupModule.endsWith("Sentry.mjs") ? await import("@sentry/node") : undefined;
const pool = new Pool({ connectionString: storage });
const within = (name, work) =>
  trace.getTracer("shop").startActiveSpan(name, (span) => work().finally(() => span.end()));

async function formatAddress(kind, hasBug) {
  sentry?.setTag(kind, true);
  if (hasBug) throw Object.assign(new TypeError(`${kind} at postgres://shop:hunter2@db/shop`), { isFinal: true });
  await pool.query(`select now() as in_${kind}`);
}

const labels = contract("labels", 1, { print: operation() });
const machine = setup({ actors: { print: fromPromise(({ input }) => formatAddress("actor", input)) } }).createMachine({
  context: ({ input }) => input,
  initial: "printing",
  states: {
    printing: { invoke: { src: "print", input: ({ context }) => context.hasBug, onDone: "ended", onError: "ended" } },
    ended: {},
  },
});
const parcel = actorKind("parcel", machine);

const app = await within("boot", () =>
  startApp({
    name: "shop",
    storage,
    telemetry,
    logger: "silent",
    actors: [parcel],
    tasks: { print: ({ input }) => formatAddress("task", input) },
    workflows: { executors: { print: ({ input }) => formatAddress("step", input) } },
  }),
);
app.node.serve(labels, { print: (input) => formatAddress("call", input) });
await workstreams(app.node).work({ print: ({ input }) => formatAddress("stream", input) });

for (const hasBug of [false, true]) {
  const id = hasBug ? "bad" : "good";
  const parcels = app.actors.of(parcel);
  const parts = [{ id: "print", input: hasBug }];
  await within(`${id} request`, () =>
    Promise.allSettled([
      app.node.call(app.node.path, labels.print, hasBug),
      app.tasks.create({ type: "print", input: hasBug }).then(({ result }) => result),
      app.workflows.run({ name: "label", steps: parts }),
      parcels.create(id, { hasBug }).then(() => parcels.until(id, "ended")),
      workstreams(app.node)
        .open(id, { streams: parts })
        .then((group) => group.converge()),
    ]),
  );
}

// The collector ends this process when it has this span.
await within("idle", () => sleep(Number(idleMs)));
