/** A machine that invokes again and again without a delay leaves the event loop to the others. */
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, it } from "vitest";
import { type AnyActorLogic, fromCallback, fromObservable, fromPromise } from "xstate";
import { machineOf, runAs } from "./three-kinds.js";

/** Without a pause, the cycle ends here, so that the test fails and does not hang. */
const ATTEMPTS_MAX = 50_000;

const refuse = async (): Promise<never> => Promise.reject(new Error("refused"));

const ATTEMPTS: Record<string, (note: () => void) => AnyActorLogic> = {
  "a promise that resolves": (note) => fromPromise(async () => note()),
  "a promise that rejects": (note) => fromPromise(() => (note(), refuse())),
  "a callback that rejects": (note) => fromCallback((() => (note(), refuse())) as never),
  "an observable that fails": (note) =>
    fromObservable(() => {
      note();
      const subscribe = ({ error }: { error: () => void }) => (refuse().catch(error), { unsubscribe: () => {} });
      return { subscribe } as never;
    }),
};

describe.each(["supervised", "live"] as const)("a %s machine", (kind) => {
  it.each(Object.entries(ATTEMPTS))("lets a timer run while it repeats %s", async (_, logicOf) => {
    const storage = new AsyncLocalStorage<number>();
    const seen = { attempts: 0, hasTimerRun: false, hasLostContext: false };
    const note = (): void => {
      if (seen.attempts === 0) setTimeout(() => (seen.hasTimerRun = true), 0);
      else if (storage.getStore() !== seen.attempts) seen.hasLostContext = true;
      storage.enterWith(++seen.attempts);
    };
    let finish!: (hasTimerRun: boolean) => void;
    const finished = new Promise<boolean>((resolve) => (finish = resolve));
    const goesOn = (): boolean => !seen.hasTimerRun && seen.attempts < ATTEMPTS_MAX;
    const again = [{ guard: goesOn, target: "trying", reenter: true }, { target: "over" }];
    const states = {
      idle: { on: { go: "trying" } },
      trying: { invoke: { src: "attempt", onDone: again, onError: again } },
      over: { entry: () => finish(seen.hasTimerRun) },
    };
    await using running = await runAs(kind, machineOf({ initial: "idle", states }, { attempt: logicOf(note) }), ["a"]);

    await running.send("a", { type: "go" });

    expect(await finished).toBe(true);
    expect(seen.hasLostContext).toBe(false);
  });
});
