/** Installs the package with pnpm, by running the commands of the setup guide as they are printed. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ROOT, runAsUser, temporaryFolder } from "./user-shell.js";

/** Installs from `gitUrl`, or else from the tarball that is in the folder `project`. */
export async function installWithPnpm(project: string, gitUrl?: string): Promise<void> {
  const command = await commandFor(gitUrl === undefined ? ".tgz" : "$URL");
  await using tools = await temporaryFolder();
  await runAsUser(tools.folder, "npm", "install", "--prefix", ".", "--no-audit", "--no-fund", "pnpm@12");
  await writeFile(join(project, "package.json"), "{}\n");
  const variables = [
    `PATH=${join(tools.folder, "node_modules/.bin")}:${process.env["PATH"] ?? ""}`,
    `PNPM_CONFIG_STORE_DIR=${join(tools.folder, "store")}`,
    `URL=${gitUrl ?? ""}`,
  ];
  await runAsUser(project, "env", ...variables, "sh", "-c", command);
}

async function commandFor(source: string): Promise<string> {
  const guide = await readFile(join(ROOT, "docs/guides/setup.md"), "utf8");
  const command = guide.split("\n").find((line) => line.startsWith("pnpm add ") && line.includes(source));
  if (command === undefined) throw new Error(`the setup guide has no pnpm command with ${source}`);
  return command;
}
