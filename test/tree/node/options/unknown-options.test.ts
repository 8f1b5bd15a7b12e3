import { readFileSync } from "node:fs";
import { inspect } from "node:util";
import { expect, expectTypeOf, test, vi } from "vitest";
import { known, knownKeys, knownOptions } from "../../../../src/base/option-checks.js";
import type { AllNodeOptions } from "../../../../src/machine-nodes/children.js";
import { NODE_OPTIONS } from "../../../../src/tree/node/options/resolve-options.js";
import { natsPermissions } from "../../../../src/nats.js";
import { testApp } from "../../../../src/testing/index.js";
import { World } from "../kit.js";
import { fields } from "../../../../src/workflows/definition/fields.js";
import type { MessageFormat } from "../../../../src/tree/protocol/call-formats.js";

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
  const check = (): void => knownKeys("options", { [given]: "hunter2" }, ["timeZone", "children", "timeoutMs"]);
  expect(check).toThrow(`got an unknown name; did you mean ${meant}?`);
  expect(check).not.toThrow("hunter2");
});

test("the error for an option that was removed leads to its upgrade step", () => {
  const create = (): unknown => new World().node({ path: "shop", authorizeActors: true } as never);
  expect(create).toThrow(/^authorizeActors .* see CHANGELOG\.md$/);
  expect(readFileSync("CHANGELOG.md", "utf8")).toContain("Remove `authorizeActors`");
});

const ADDRESS = "postgresql://ada:hunter2@db/shop";

test.for([[{ url: ADDRESS }], [ADDRESS], [new URL(ADDRESS)], [[ADDRESS]]])(
  "the error for wrong options shows their password to no logger (%#)",
  ([options]) => {
    const check = (): void => knownOptions(options as { connectionString?: string }, ["connectionString"]);
    expect(check).toThrow(expect.objectContaining({ code: "INVALID_OPTION" }));
    expect(check).toThrow(expect.toSatisfy((error) => !(inspect(error) + JSON.stringify(error)).includes("hunter2")));
  },
);

test("until() rejects an unknown option", async () => {
  const shop = new World().node({ path: "shop" });
  await shop.start();
  await expect(shop.until("SYNCHRONIZED", { timeout: 100 } as never)).rejects.toThrow("did you mean timeoutMs?");
});

test("a list that lacks a name of its interface does not compile", () => {
  const options: { size?: number; added?: boolean } = { added: true };
  const either = options as { size?: number } | { added?: boolean };
  const widened = ["size"];
  expect(() => known("options", options, ["size", "added"])).not.toThrow();
  // @ts-expect-error -- added is only in the interface
  expect(() => known("options", options, ["size"])).toThrow("added");
  // @ts-expect-error -- as above
  expect(() => knownOptions(options, ["size"])).toThrow("added");
  // @ts-expect-error -- as above
  expect(() => fields({ size: () => {} })("options", options)).toThrow("added");
  // @ts-expect-error -- added is in one member of the union
  expect(() => known("options", either, ["size"])).toThrow("added");
  // @ts-expect-error -- the list's type has no names
  expect(() => known("options", options, widened)).toThrow("added");
  // @ts-expect-error -- the value's type has no names
  expect(() => known("options", options as object, ["size"])).toThrow("added");
});

test("the fast path must read even the optional fields of a message", () => {
  type Read = ReturnType<MessageFormat<{ seq: number; added?: boolean }>["read"]>;
  expectTypeOf({ seq: 1, added: true }).toExtend<Read>();
  expectTypeOf({ seq: 1 }).not.toExtend<Read>();
});

test.for([
  [{ heartbeat: 100 }, "heartbeat must be an object"],
  [{ heartbeat: { max: 100 } }, "did you mean maxMs?"],
  [{ failureDetector: { deadMS: 100 } }, "did you mean deadMs?"],
  [{ backoff: { initialMs: 100 } }, "backoff.initialMs must be one of"],
  [{ thresholds: { fail: { count: 1 } } }, "did you mean failed?"],
  [{ thresholds: { failed: { count: 1, share: 1 } } }, "thresholds.failed.share must be one of"],
] as const)("a node with %j is rejected", ([options, text]) => {
  expect(() => new World().node({ path: "shop", ...(options as object) })).toThrow(text);
});

test("natsPermissions() rejects confine for confined", () => {
  const options = { tree: "hq", subtree: true, confine: true } as never;
  expect(() => natsPermissions("hq.leeds", options)).toThrow(/confine must be one of .*confined/);
});

const confine = () => ({});

test("an application that confines only the children of its replicas starts without a warning", async () => {
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  await using _ = await testApp({ name: "shop", logger: "silent", parts: { node: { confine } } });
  expect(warn).not.toHaveBeenCalled();
});

test.for([
  [{ root: { confine, authorizeActors: false } as object }, /authorizeActors must be one of/],
  [{ node: { confine, authorizeActors: true } }, /authorizeActors must be one of/],
  [{ root: { extend: true as never } }, "parts.root.extend must be a function"],
] as const)("an application with the parts %o is rejected", async ([parts, text]) => {
  await expect(testApp({ name: "shop", logger: "silent", parts })).rejects.toThrow(text);
});
