import { expect, it } from "vitest";
import { nodeWarning } from "../../benchmarks/harness/environment.js";

it("does not warn on the reference version of Node", () => {
  expect(nodeWarning("24.1.0")).toBeNull();
});

it.each(["20.19.0", "22.24.0", "26.0.0"])("warns on Node %s, and gives the command for the reference", (version) => {
  expect(nodeWarning(version)).toContain(`this is Node ${version}`);
  expect(nodeWarning(version)).toContain(".ci/on-node 24 npm run bench");
});
