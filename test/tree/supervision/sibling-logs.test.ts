/** One crash in a group of children is one child's warning. */
import { describe, expect, test } from "vitest";
import { World } from "../node/kit.js";
import { family, type FamilyOptions, only } from "./kit.js";

async function crashOfA(strategy: "one_for_all" | "rest_for_one", options: FamilyOptions, crashing = ["a"]) {
  const lines: string[] = [];
  const at = (level: string) => (fields: { event?: string; id?: string; path?: string }) =>
    void lines.push(`${level} ${fields.event} ${fields.id ?? fields.path}`);
  const logger = { debug() {}, info: at("info"), warn: at("warn"), error: at("warn") };
  const world = new World();
  const { shop, of, decisions } = family(world, ["a", "b", "c"], { logger, supervision: { strategy }, ...options });
  await world.up(shop);
  lines.length = 0;
  const crash = async () => {
    for (const id of crashing) of(id).latest.fail("jammed");
    await world.until(() => only(decisions, "ready").length === 6);
    return lines.filter((line) => /^warn .*[ .][bc]$/.test(line));
  };
  return { of, lines, crash };
}

describe.each(["one_for_all", "rest_for_one"] as const)("%s", (strategy) => {
  test.each([
    ["in the parent's thread", {}],
    ["in processes", { host: {} }],
    ["that are always killed", { shutdown: "brutal_kill" }],
    ["in processes that are always killed", { shutdown: "brutal_kill", host: {} }],
  ] as const)("logs the restarts of siblings %s at info", async (_, child) => {
    const { lines, crash } = await crashOfA(strategy, { child });
    expect(await crash()).toEqual([]);
    expect(lines).toEqual(expect.arrayContaining(["warn supervision.restarting a", "info supervision.restarting b"]));
  });

  test("warns of a sibling that does not end in time", async () => {
    const { crash } = await crashOfA(strategy, { each: { b: { shutdown: 100, host: { exitMs: 1_000 } } } });
    expect(await crash()).toContain("warn supervision.killed b");
  });

  test("warns of a sibling that has failed too", async () => {
    const { crash } = await crashOfA(strategy, { each: { b: { host: { exitMs: 500 } } } }, ["a", "b"]);
    expect(await crash()).toContain("warn supervision.restarting b");
  });
});
