/** The lists of natsPermissions, as text; what a server makes of them is tested in test/nats/permissions/permissions.test.ts. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { InvalidOptionError, InvalidPathError } from "../../../src/base/errors.js";
import { formatNatsPermissions, natsPermissions, type NatsPermissionsOptions } from "../../../src/nats.js";

describe("natsPermissions", () => {
  test("lists what a node publishes and hears", () => {
    expect(natsPermissions("shop.orders", { tree: "prod", namespace: "acme" })).toEqual({
      publish: {
        allow: [
          "acme.prod.up.shop.orders",
          "acme.prod.down.shop.orders.*",
          "acme.prod.all.shop.orders",
          "acme.prod.end.shop.orders",
          "acme.prod.end.shop.orders.*",
        ],
      },
      subscribe: {
        allow: ["acme.prod.down.shop.orders", "acme.prod.all.shop", "acme.prod.up.shop.orders.*", "acme.prod.end.>"],
      },
    });
  });

  test("gives a root nothing upward, but to hear of other roots of its path", () => {
    expect(natsPermissions("shop", { tree: "prod" })).toEqual({
      publish: {
        allow: [
          "ft.prod.ask.shop",
          "ft.prod.reply.shop",
          "ft.prod.reply.shop.*.*",
          "ft.prod.down.shop.*",
          "ft.prod.all.shop",
          "ft.prod.end.shop",
          "ft.prod.end.shop.*",
        ],
      },
      subscribe: { allow: ["ft.prod.ask.shop", "ft.prod.ask.shop.>", "ft.prod.up.shop.*", "ft.prod.end.>"] },
    });
  });

  test("adds what a watcher hears", () => {
    const { publish, subscribe } = natsPermissions("shop", { tree: "prod", watch: ["shop.a.x"] });
    expect(publish).toEqual(natsPermissions("shop", { tree: "prod" }).publish);
    expect(subscribe.allow.slice(4)).toEqual(["ft.prod.up.shop.a.x", "ft.prod.all.shop.a.x"]);
  });

  test("adds what a watcher of a subtree hears", () => {
    const { subscribe } = natsPermissions("shop", { tree: "prod", watchSubtrees: ["shop.a"] });
    expect(subscribe.allow.slice(4)).toEqual([
      "ft.prod.up.shop.a",
      "ft.prod.all.shop.a",
      "ft.prod.up.shop.a.>",
      "ft.prod.all.shop.a.>",
    ]);
  });

  test("lets a confined user read the end notices of its own subtree and of watched nodes only", () => {
    const options = { tree: "prod", confined: true, watch: ["shop.b"], watchSubtrees: ["shop.c"] };
    const ends = natsPermissions("shop.a", options).subscribe.allow.filter((subject) => subject.includes(".end."));
    expect(ends).toEqual(["a", "a.>", "b", "c", "c.>"].map((path) => `ft.prod.end.shop.${path}`));
  });

  test("adds what JetStream needs to keep a log, for its stream alone", () => {
    const { publish, subscribe } = natsPermissions("shop", { tree: "prod", logs: ["acme.shop"], inboxPrefix: "mine" });
    expect(subscribe.allow.slice(4)).toEqual(["mine.>"]);
    expect(publish.allow.slice(7)).toEqual([
      "ft.prod.log.acme.shop.*",
      "$JS.API.STREAM.INFO.ft-prod-log-acme=shop",
      "$JS.API.STREAM.CREATE.ft-prod-log-acme=shop",
      "$JS.API.STREAM.PURGE.ft-prod-log-acme=shop",
      "$JS.API.CONSUMER.CREATE.ft-prod-log-acme=shop",
      "$JS.API.CONSUMER.DELETE.ft-prod-log-acme=shop.*",
      "$JS.FC.ft-prod-log-acme=shop.>",
      "$JS.FC.*.*.ft-prod-log-acme=shop.>",
    ]);
    expect(natsPermissions("shop", { tree: "prod", logs: ["shop"] }).subscribe.allow).toContain("_INBOX.>");
  });

  test.each([
    ["", {}, InvalidPathError],
    ["shop.*", {}, InvalidPathError],
    ["shop.>", {}, InvalidPathError],
    ["shop", { tree: undefined }, InvalidOptionError],
    ["shop", { tree: "*" }, InvalidPathError],
    ["shop", { namespace: ">" }, InvalidPathError],
    ["shop", { watch: ["shop.a", "*"] }, InvalidPathError],
    ["shop", { watchSubtrees: ["shop.>"] }, InvalidPathError],
    ["shop", { confined: "yes" }, InvalidOptionError],
    ["shop", { logs: ["*"] }, InvalidPathError],
    ["shop", { logs: ["shop"], inboxPrefix: ">" }, InvalidPathError],
  ])("refuses path %o with %o: a wildcard would give away more than one node", (path, wrong, error) => {
    const options = { tree: "prod", ...wrong } as NatsPermissionsOptions;
    expect(() => natsPermissions(path, options)).toThrow(error);
  });
});

test("docs/reference/permissions.md shows what formatNatsPermissions writes", () => {
  const text = readFileSync(new URL("../../../docs/reference/permissions.md", import.meta.url), "utf8");
  expect(text).toContain(formatNatsPermissions(natsPermissions("shop.orders", { tree: "prod" })));
});

describe("the options for direct routes", () => {
  const added = (path: string, options: Partial<NatsPermissionsOptions>): readonly string[] => {
    const { publish, subscribe } = natsPermissions(path, { tree: "prod", ...options });
    const all = [...publish.allow.map((each) => `pub ${each}`), ...subscribe.allow.map((each) => `sub ${each}`)];
    return all.filter((each) => /ft\.prod\.(?:to|from|members)\./.test(each));
  };

  test("add nothing unless they are given", () => {
    expect(added("shop", { pools: ["orders"], subtree: true, direct: false, directTo: [] })).toEqual([]);
  });

  test("let a caller use only its own path", () => {
    expect(added("shop.api", { directTo: ["shop.eu.orders"] })).toEqual([
      "pub ft.prod.to.shop=eu.orders.*.*.shop.api",
      "sub ft.prod.from.shop=eu.orders.shop.api.*",
      "sub ft.prod.members.shop=eu.orders",
    ]);
  });

  test("let members answer for their pool and for themselves", () => {
    expect(added("shop.orders", { members: true, direct: true })).toEqual([
      "pub ft.prod.from.shop.orders.>",
      "pub ft.prod.from.shop=orders.*.>",
      "sub ft.prod.to.shop.orders.*.*.>",
      "sub ft.prod.to.shop=orders.*._self.*.>",
    ]);
  });

  test.each<object>([
    { directTo: "shop.orders" },
    { directTo: ["shop.>"] },
    { directTo: ["shop.*.orders"] },
    { directTo: ["shop orders"] },
    { directTo: [7] },
    { direct: "yes" },
    { direct: ["shop.eu.orders"] },
    { direct: ["*"], subtree: true },
    { direct: ["shop.us.orders"], subtree: true },
    { direct: ["shop.eu.orders"], subtree: true, members: true },
  ])("reject %j", (options) => {
    expect(() => added("shop.eu", options)).toThrow(InvalidOptionError);
  });
});
