/** npm builds a git dependency only through its `prepare` script: without one, the package installs empty. */
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { requiredProgram } from "../support/required-programs.js";
import { expectReadmeExampleToRun } from "./readme-example.js";
import { copyOfCheckout, runAsUser, temporaryFolder } from "./user-shell.js";

const PROGRAM = `
import { createNode, memoryTransport } from "fractal-tree";
import { dashboard } from "fractal-tree/dashboard";

const root = createNode({ path: "root", transport: memoryTransport() });
await root.start();
const { url, close } = await dashboard(root).listen();
const [script] = (await (await fetch(url)).text()).match(/[?]file=[^"]+[.]js[^"]*/);
console.log(root.state, (await fetch(new URL(script, url))).status);
await close();
await root.stop();
`;

/** npm installs every development dependency and builds the package, beside the other release tests. */
const LIMIT = { timeout: 900_000 };

async function commitAll(folder: string): Promise<void> {
  const git = await requiredProgram("git");
  const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"];
  await runAsUser(folder, git, "init", "--quiet");
  await runAsUser(folder, git, "add", "--all");
  await runAsUser(folder, git, ...settings.flatMap((each) => ["-c", each]), "commit", "--quiet", "--message=sources");
}

it("has its code, its dashboard and its command when installed from a git URL", LIMIT, async () => {
  await using repository = await copyOfCheckout();
  await using project = await temporaryFolder();
  await commitAll(repository.folder);
  const run = (program: string, ...args: readonly string[]) => runAsUser(project.folder, program, ...args);
  await run("npm", "init", "-y");
  await run("npm", "install", "--no-audit", "--no-fund", `git+${pathToFileURL(repository.folder).href}`);

  expect((await run(process.execPath, "--input-type=module", "-e", PROGRAM)).stdout).toBe("SYNCHRONIZED 200\n");
  expect((await run("npx", "--no-install", "fractal-tree", "--help")).stdout).toContain("usage: fractal-tree");
  await expectReadmeExampleToRun(project.folder);
});
