/**
 * npm builds a git dependency only through its `prepare` script. pnpm runs `prepack` after that, so `prepack` must leave
 * a build too. Otherwise the package installs without its code.
 */
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { requiredProgram } from "../support/required-programs.js";
import { installWithPnpm } from "./pnpm.js";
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

async function installWithNpm(project: string, url: string): Promise<void> {
  await runAsUser(project, "npm", "init", "-y");
  await runAsUser(project, "npm", "install", "--no-audit", "--no-fund", url);
}

it.for([
  ["npm", installWithNpm],
  ["pnpm", installWithPnpm],
] as const)(
  "has its code, its dashboard and its command when %s installs it from a git URL",
  LIMIT,
  async ([, install]) => {
    await using repository = await copyOfCheckout();
    await using project = await temporaryFolder();
    await commitAll(repository.folder);
    await install(project.folder, `git+${pathToFileURL(repository.folder).href}`);

    const run = (program: string, ...args: readonly string[]) => runAsUser(project.folder, program, ...args);
    expect((await run(process.execPath, "--input-type=module", "-e", PROGRAM)).stdout).toBe("SYNCHRONIZED 200\n");
    expect((await run("npx", "--no-install", "fractal-tree", "--help")).stdout).toContain("usage: fractal-tree");
    await expectReadmeExampleToRun(project.folder);
  },
);
