import { inspect } from "node:util";
import { expect, test } from "vitest";
import { executable } from "../../src/index.js";

test.each([
  ["entry PORT has the type undefined", [], { env: { PASSWORD: "hunter2", PORT: undefined } }],
  ["entry 1 has the type number", ["--password=hunter2", 8080], {}],
  ["a value of type string", "--password hunter2", {}],
  ["no such option", [], { environment: { PASSWORD: "hunter2" } }],
])("an error in a program's options says '%s' and carries no secret", async (problem, args, options) => {
  const create = async () => executable("server", args as never, options as never);
  const printed = await create().catch((error: unknown) => inspect(error));
  expect(printed).toContain(problem);
  expect(printed).not.toContain("hunter2");
});
