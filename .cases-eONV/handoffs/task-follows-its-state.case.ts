// With `fromTask`, each entry into the state creates one task: a move of the actor keeps it, leaving the state cancels it, and its result is applied once, even if 11,000 other tasks end while the actor has no host.
import { isDeepStrictEqual } from "node:util";
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import { assign, fromPromise, setup } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";
import { until } from "./until.js";

const render = task("render", operation<{ draft: number }, string>());
const other = task("other", operation<void, void>());
const reasons: unknown[] = [];
let previews = 0;
const note = (what: (event: any) => string) =>
  assign({ outcomes: ({ context, event }: any) => [...context.outcomes, what(event)] });
const machine = setup({
  actors: {
    render: fromTask(render, () => ({ priority: 5 })),
    preview: fromPromise(
      ({ signal }) =>
        new Promise(() => (previews++, signal.addEventListener("abort", () => reasons.push(signal.reason?.code)))),
    ),
  },
}).createMachine({
  context: { draft: 0, outcomes: [] as string[] },
  initial: "editing",
  states: {
    editing: {
      on: {
        render: { target: "rendering", actions: assign({ draft: ({ context }) => context.draft + 1 }) },
        preview: "previewing",
      },
    },
    rendering: {
      invoke: {
        id: "render",
        src: "render",
        input: ({ context }) => ({ draft: context.draft }),
        onDone: { target: "editing", actions: note(({ output }) => output) },
        onError: { target: "editing", actions: note(({ error }) => `failed: ${error?.message}`) },
      },
      on: { cancel: "editing" },
    },
    previewing: { invoke: { id: "preview", src: "preview" }, on: { cancel: "editing" } },
  },
});
const doc = actorKind("doc", machine);

// One replica only works on tasks. The actors' hosts come and go.
const { connectionString: storage } = await postgresServer();
const worker = await startApp({ name: "press", storage });
const startHost = () => startApp({ name: "press", storage, actors: [doc] });
const runs: { id: string; draft: number; signal: AbortSignal; finish: () => void }[] = [];
const renderer = render.handler(({ id, input: { draft }, signal }) => {
  return new Promise((resolve, reject) => {
    runs.push({ id, draft, signal, finish: () => resolve(`draft ${draft}.pdf`) });
    signal.addEventListener("abort", () => reject(signal.reason));
  });
});
await worker.tasks.work({ ...renderer, ...other.handler(() => {}) }, { slots: 100 });
const docs = worker.actors.of(doc);

const firstHost = await startHost();
const ids = Array.from({ length: 16 }, (_, at) => `report-${at}`);
const sendAll = (type: string) => Promise.all(ids.map((id) => docs.send(id, { type })));
await Promise.all([...ids, "poster"].map((id) => docs.create(id)));
await Promise.all([sendAll("render"), docs.send("poster", { type: "preview" })]);
await until("the tasks and the preview run", () => runs.length >= 16 && previews === 1);
const { priority } = await worker.tasks.explain(runs[0].id);

// Some actors move when the second host joins, and the rest when the first one stops.
const secondHost = await startHost();
await sleep(1_500);
await firstHost.stop();
await until("the preview starts again on the second host", () => previews === 2);
await Promise.all(ids.map((id) => docs.get(id)));
await sleep(1_500);
const afterMove = {
  rendering: (await docs.list({ state: "rendering" })).length,
  tasks: (await worker.tasks.list({ type: "render" })).length,
  runs: runs.length,
  aborted: runs.filter(({ signal }) => signal.aborted).length,
};
if (!isDeepStrictEqual(afterMove, { rendering: 16, tasks: 16, runs: 16, aborted: 0 })) verdict(false, { afterMove });

await Promise.all([sendAll("cancel"), docs.send("poster", { type: "cancel" })]);
await until("leaving the state cancels the tasks", () => runs.every(({ signal }) => signal.aborted));
const cancelled = runs.splice(0).map(({ id }) => id);

await docs.send("report-0", { type: "render" });
await until("the next entry's task runs", () => runs.length > 0);
await secondHost.stop();
runs[0].finish();
await worker.tasks.result(runs[0].id, { timeoutMs: 30_000 });
for (let thousands = 0; thousands < 11; thousands++) {
  await Promise.all(Array.from({ length: 1_000 }, async () => (await worker.tasks.create(other, undefined)).result));
}
await sleep(1_000);

await startHost();
await until(
  "the result arrives, without a call to the actor",
  async () => runs.length > 1 || (await docs.list({ state: "rendering" })).length === 0,
);
await sleep(1_500);
const { outcomes } = (await docs.get("report-0")).context;
const saw = {
  priority,
  reasons,
  isNewTask: !cancelled.includes(runs[0].id),
  drafts: runs.map(({ draft }) => draft),
  outcomes,
};
verdict(
  isDeepStrictEqual(saw, {
    priority: 5,
    reasons: ["ACTOR_MOVED", "STATE_EXITED"],
    isNewTask: true,
    drafts: [2],
    outcomes: ["draft 2.pdf"],
  }),
  saw,
);
