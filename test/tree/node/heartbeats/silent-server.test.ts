/**
 * A server that stands still, or that no packet reaches, breaks no connection for many seconds. Its silence was taken for that
 * of others meanwhile: after ten seconds a supervisor killed its healthy children, and orphans ended.
 */
import { expect, test } from "vitest";
import { family } from "../../supervision/kit.js";
import { type Process, record, World } from "../kit.js";

/** How long a transport may take to find out, and less than what means death, milliseconds. */
const FINDS_OUT_MS = 5_000;

/** Nothing gets through from now on; a transport that is asked finds out. Returns how to end that. */
function standStill(processes: readonly Process[]): () => void {
  for (const process of processes) {
    process.passes = () => false;
    let isAsked = false;
    const check = (): void => {
      if (!isAsked) process.clock.setTimeout(() => process.disconnect(), FINDS_OUT_MS);
      isAsked = true;
    };
    Object.assign(process.transport, { check });
  }
  return () => {
    for (const process of processes) {
      process.passes = () => true;
      process.reconnect();
    }
  };
}

test("nobody is taken for dead, and nobody ends, for a server that stands still", async () => {
  const world = new World();
  const { shop, of, decisions } = family(world, ["a", "b"], { child: { host: {}, node: { onOrphaned: "stop" } } });
  await world.up(shop);
  decisions.length = 0;
  const changes = record(shop, "child.changed");
  const goOn = standStill([world.processOf(shop), of("a").process, of("b").process]);
  await world.run(60_000);
  goOn();
  await world.until(() => shop.state === "SYNCHRONIZED");
  await world.run(20_000);
  expect(changes.filter(({ state }) => state === "dead")).toEqual([]);
  expect([decisions, of("a").attempts, of("b").attempts]).toEqual([[], 1, 1]);
});
