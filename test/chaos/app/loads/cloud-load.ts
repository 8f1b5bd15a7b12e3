/** In a run with `--cloud`, each replica calls each service all the time, and records how long the calls take. */
import { setTimeout as sleep } from "node:timers/promises";
import { sharedNowMs } from "../../records.js";
import { echo, lookup, ping, subscriber } from "../application.js";
import { type Caller, codeOf } from "../caller.js";
import { type Service, SERVICES } from "../records.js";
import { keepLock } from "./service-load.js";

/** Enough that each replica is likely to host some. */
const SUBSCRIBERS = Array.from({ length: 12 }, (_, place) => `s${place}`);
/** The mean pause between two calls of a service. It varies, so that the callers do not keep step with a balancer. */
const PAUSES_MS: Readonly<Record<Service, number>> = {
  store: 1_000,
  task: 1_000,
  actors: 2_000,
  invocation: 2_000,
  run: 3_000,
};
const WAIT = { timeoutMs: 30_000 };

const CALLS: Readonly<Record<Service, (caller: Caller) => Promise<unknown>>> = {
  store: ({ app }) => app.store.put("probe", 0, WAIT),
  task: async ({ app }) => {
    const { id } = await app.tasks.create(echo, true, {}, WAIT);
    await app.tasks.result(id, WAIT);
  },
  actors: ({ app }) =>
    Promise.all(
      SUBSCRIBERS.map((id) => app.actors.of(subscriber).send(id, { type: "count" }, { ...WAIT, create: {} })),
    ),
  invocation: async (caller) => {
    const lookups = caller.app.actors.of(lookup);
    const id = caller.nextId("lookup");
    await lookups.create(id, undefined, WAIT);
    await lookups.until(id, ({ value }) => value === "found", WAIT);
  },
  run: async (caller) => {
    const id = caller.nextId("ping");
    await caller.app.workflows.start(ping.name, { id });
    await caller.app.workflows.result(id, WAIT);
  },
};

export function startCloudLoad(caller: Caller, replica: string): void {
  for (const service of SERVICES) void caller.track(keepCalling(caller, service));
  void caller.track(keepLock(caller, replica));
}

export async function untilAllServe(caller: Caller): Promise<void> {
  const untilServes = async (service: Service): Promise<void> => {
    while (!(await call(caller, service))) await sleep(PAUSES_MS[service]);
  };
  await Promise.all(SERVICES.map(untilServes));
}

/** Calls overlap, so that one which was lost does not hide the return of service. */
async function keepCalling(caller: Caller, service: Service): Promise<void> {
  for (; caller.isRunning; await sleep((0.75 + caller.random() / 2) * PAUSES_MS[service]))
    void caller.track(call(caller, service));
}

/** Resolves with whether the call has succeeded. */
async function call(caller: Caller, service: Service): Promise<boolean> {
  const calledMs = sharedNowMs();
  const error = await CALLS[service](caller).then(
    () => null,
    (thrown: unknown) => codeOf(thrown) || String(thrown),
  );
  caller.journal.write({ type: "timed", service, calledMs, error });
  return error === null;
}
