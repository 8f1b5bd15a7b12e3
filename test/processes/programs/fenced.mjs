/** A child that appends its fencing token to the file that `data` names. */
import { appendFileSync } from "node:fs";
import { createNode, runChild } from "fractal-tree";

await runChild(({ path, transport, token, data }) => {
  appendFileSync(String(data), `${token}\n`);
  return createNode({ path, transport, commands: { token: () => token } });
});
