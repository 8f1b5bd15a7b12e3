import { expect, test } from "vitest";
import { createSettings } from "../../machines/settings/settings.js";
import { LogHost } from "./log-host.js";

test.for([
  ["settings.later", "replicas.a", "ROOT_TOO_OLD"],
  ["settings.later", "operator", "ROOT_TOO_OLD"],
  ["settings.join", "operator", "FORBIDDEN"],
  ["settings.list", "operator", "FORBIDDEN"],
  ["settings.begin", "replicas.a", "FORBIDDEN"],
] as const)("rejects %s from node.%s with %s", ([type, caller, code]) => {
  const host = new LogHost(createSettings({ pool: "node.replicas", remainderOf: (values) => values }));
  expect(host.ask(caller, { type } as never)).toBe(code);
});
