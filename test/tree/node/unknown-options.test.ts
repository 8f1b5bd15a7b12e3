import { inspect } from "node:util";
import { expect, expectTypeOf, test, vi } from "vitest";
import { known, knownOptions } from "../../../src/base/option-checks.js";
import type { AllNodeOptions } from "../../../src/tree/node/machine/children.js";
import { NODE_OPTIONS } from "../../../src/tree/node/options/resolve-options.js";
import { World } from "./kit.js";

test("every option of createNode has a row, and no other name is known", () => {
  expectTypeOf(NODE_OPTIONS).toExtend<Record<keyof AllNodeOptions, unknown>>();
  const options = { path: "shop", colour: "red" };
  const create = (): unknown => new World().node(options);
  expect(create).toThrow(`one of the options ${Object.keys(NODE_OPTIONS).join(", ")}`);
});

test.for([
  ["timezone", "timeZone"],
  ["childern", "children"],
  ["timeout", "timeoutMs"],
])("the error for the unknown option %s suggests %s, and does not quote the value", ([given = "", meant]) => {
  const check = (): void => known("options", { [given]: "hunter2" }, ["timeZone", "children", "timeoutMs"]);
  expect(check).toThrow(`got an unknown name; did you mean ${meant}?`);
  expect(check).not.toThrow("hunter2");
});

const ADDRESS = "postgresql://ada:hunter2@db/shop";

test.for([[{ url: ADDRESS }], [ADDRESS], [new URL(ADDRESS)], [[ADDRESS]]])(
  "the error for wrong options shows their password to no logger (%#)",
  ([options]) => {
    const check = (): void => knownOptions(options, ["connectionString"]);
    expect(check).toThrow(expect.objectContaining({ code: "INVALID_OPTION" }));
    expect(check).toThrow(expect.toSatisfy((error) => !(inspect(error) + JSON.stringify(error)).includes("hunter2")));
  },
);

test("until() warns about an unknown option, and still waits", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const world = new World();
  const shop = world.node({ path: "shop" });
  await shop.start();
  await world.settle(shop.until("SYNCHRONIZED", { timeout: 100 } as never));
  expect(String(warn.mock.calls[0]?.[0])).toContain("until() ignores an option: timeout must be one of");
  warn.mockRestore();
});
