/** A child's time limit that a shorter one further up would cut is named once. */
import { expect, test } from "vitest";
import type { Logger, OwnedChildSpec } from "../../../src/index.js";
import { World } from "../node/kit.js";
import { type ChildParts, declared, family, type FamilyOptions } from "./kit.js";

function loggerInto(warnings: string[]): Logger {
  const warn = (fields: object, message?: string): void => {
    if ("event" in fields && fields.event === "child.limitCut") warnings.push(String(message));
  };
  return { debug() {}, info() {}, warn, error() {} };
}

function pdf(parts: ChildParts): OwnedChildSpec {
  return declared("pdf", parts).spec;
}

/** Starts `shop`, its child `workers`, and that one's children. */
async function startNested(children: OwnedChildSpec[], workers: ChildParts = {}, top: FamilyOptions = {}) {
  const world = new World();
  const warnings: string[] = [];
  const child = { ...workers, node: { children } };
  const { shop, of } = family(world, ["workers"], { ...top, child, logger: loggerInto(warnings) });
  await world.up(shop);
  return { world, shop, workers: of("workers"), warnings };
}

test("a shutdown that the supervisors cut is named with each option to raise, and not again after restarts", async () => {
  const { world, workers, warnings } = await startNested([pdf({ shutdown: 60_000 })]);
  workers.latest.fail("a test");
  await world.until(() => workers.attempts === 2 && workers.latest.state === "SYNCHRONIZED");
  expect(warnings).toEqual([
    "shutdown of shop.workers.pdf is 60000 ms, but the child gets at most 5000 ms; " +
      "raise shutdown of shop.workers (5000 ms) and shutdownTimeoutMs of shop (10000 ms)",
  ]);
});

test("a supervisor without a limit of its own passes on that of the top", async () => {
  const { warnings } = await startNested([pdf({ shutdown: 60_000 })], { shutdown: "infinity" });
  expect(warnings).toEqual([expect.stringMatching(/at most 10000 ms; raise shutdownTimeoutMs of shop \(10000 ms\)$/)]);
});

test("a start timeout is named only if the supervisor has to wait for the child", async () => {
  const slow = { startTimeoutMs: 60_000 };
  const quick = declared("cache").spec;
  const cut = [expect.stringMatching(/^startTimeoutMs of shop.workers.pdf .* raise startTimeoutMs of shop.workers /)];
  expect((await startNested([pdf(slow)])).warnings).toEqual(cut);
  expect((await startNested([pdf({ ...slow, critical: true }), quick])).warnings).toEqual(cut);
  expect((await startNested([pdf(slow), quick])).warnings).toEqual([]);
  const { world, workers, warnings } = await startNested([]);
  await world.settle(workers.latest.startChild(pdf(slow)));
  expect(warnings).toEqual([]);
});

test("defaults, and limits that fit, cause no warning", async () => {
  const short = await startNested([pdf({})], { shutdown: 1_000, startTimeoutMs: 2_000 }, { shutdownTimeoutMs: 2_000 });
  const long = await startNested(
    [pdf({ shutdown: 60_000, startTimeoutMs: 60_000 })],
    { shutdown: 70_000, startTimeoutMs: 70_000 },
    { shutdownTimeoutMs: 80_000 },
  );
  expect([short.warnings, long.warnings]).toEqual([[], []]);
});

test("a template's children and their subtrees warn once", async () => {
  const world = new World();
  const warnings: string[] = [];
  const { start } = declared("worker", { node: { children: [pdf({ shutdown: 60_000 })] } }).spec;
  const supervision = { template: { start, shutdown: 20_000 } };
  const shop = world.node({ path: "shop", supervision, logger: loggerInto(warnings) });
  await world.up(shop);
  for (const id of ["a", "b"]) await world.settle(shop.startChild({ id }));
  expect(warnings.map((text) => text.split(" is ")[0])).toEqual(["shutdown of shop.a", "shutdown of shop.a.pdf"]);
});
