/** A burst of outcomes is delivered over several iterations of the event loop, so that client and host work at the same time. */
import { expect, test } from "vitest";
import { locks } from "../../src/services.js";
import { OUTCOMES_PER_TURN, OutcomePacer } from "../../src/coordination/client/outcome-pacer.js";
import { realClock } from "../../src/base/time/real-clock.js";
import { ENGINES } from "./engines.js";
import { hostedTree } from "./kit.js";

/** A pacer whose event loop advances only on `endTurn`. */
function manualPacer() {
  const deferred: (() => void)[] = [];
  const delivered: string[] = [];
  const pacer = new OutcomePacer({ ...realClock, defer: (callback) => void deferred.push(callback) });
  const answer = (name: string, count: number, unanswered: number): void => {
    const paced = pacer.admit(count, unanswered);
    if (paced === null) delivered.push(name);
    else void paced.then(() => delivered.push(name));
  };
  const endTurn = async (): Promise<string> => {
    for (const callback of deferred.splice(0)) callback();
    await Promise.resolve();
    return delivered.join("");
  };
  return { answer, endTurn, delivered, deferred };
}

test("full calls that are answered together are delivered one in each iteration, in order", async () => {
  const { answer, endTurn, delivered, deferred } = manualPacer();
  for (const name of ["a", "b", "c"]) answer(name, OUTCOMES_PER_TURN, 100);
  answer("d", 1, 1);
  expect(delivered).toEqual(["a"]);
  expect([await endTurn(), await endTurn(), await endTurn(), await endTurn()]).toEqual(["ab", "abc", "abcd", "abcd"]);
  expect(deferred).toEqual([]);
});

test("a client with few open requests gets each outcome at once", () => {
  const { answer, delivered, deferred } = manualPacer();
  for (let call = 0; call < 100; call++) answer("a", 1, OUTCOMES_PER_TURN);
  expect([delivered.length, deferred.length]).toEqual([100, 0]);
});

test.for(ENGINES)("$name: 200 callers in two nodes never hold one of 50 locks together", async (engine) => {
  const { world, a, b } = await hostedTree({ engine });
  const held = new Set<string>();
  const tokens = new Map<string, number>();
  const caller = async (_: unknown, place: number): Promise<void> => {
    const name = `lock${place % 50}`;
    for (let round = 0; round < 2; round++) {
      await using lock = await locks(place < 100 ? a : b).acquire(name);
      expect([held.has(name), lock.token > (tokens.get(name) ?? 0)]).toEqual([false, true]);
      held.add(name);
      tokens.set(name, lock.token);
      await new Promise<void>((resolve) => a.clock.setTimeout(resolve, 5));
      held.delete(name);
    }
  };
  await world.settle(Promise.all(Array.from({ length: 200 }, caller)));
  expect([tokens.size, await world.settle(locks(a).list())]).toEqual([50, []]);
});
