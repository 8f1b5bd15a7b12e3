/** The library finds its own dependencies beside a global `require` that cannot, such as that of the REPL. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const PROGRAM = `
  import { createRequire } from "node:module";
  import { tmpdir } from "node:os";
  import { createNode, memoryTransport } from "fractal-tree";
  import { HandoffProtocol } from "fractal-tree/workflows";

  globalThis.require = createRequire(tmpdir() + "/main.js");
  const agents = { sourceAgentId: "a", sourceAgentType: "parser", targetAgentId: "b", targetAgentType: "checker" };
  console.log(HandoffProtocol.create({ ...agents, taskDescription: "validated" }).context.taskDescription);
  const shop = createNode({ path: "shop", transport: memoryTransport(), logger: "info" });
  await shop.start();
  await shop.stop();
`;

it("loads ajv and pino", async () => {
  const env = { ...process.env, NODE_PATH: "" };
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", PROGRAM], { env });
  expect(stdout).toMatch(/^validated\n\{"level":30,/);
});
