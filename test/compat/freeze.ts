/**
 * `npm run compat:freeze -- REVISION`: records a release for the compatibility tests. It builds that revision, writes its
 * stored data to test/compat/frozen/REVISION and the names that its docs show to test/compat/shown-names.txt, and packs
 * it as test/versions/REVISION.tgz.
 */
import { execFileSync } from "node:child_process";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ROOT, temporaryFolder } from "../package/user-shell.js";
import { stopPostgres } from "./postgres-dumps.js";
import { shownNames } from "./shown-names.js";
import { dataFolder, type Origin, STORED_FORMATS } from "./stored/stored-formats.js";
import { importWithoutStacks } from "./without-stacks.js";

const [revision = ""] = process.argv.slice(2);
if (!/^\w[\w.-]*$/.test(revision)) throw new Error("usage: npm run compat:freeze -- TAG_OR_COMMIT");

function run(cwd: string, program: string, ...args: readonly string[]): void {
  execFileSync(program, args, { cwd, stdio: "inherit" });
}

await using checkout = await temporaryFolder();
run(ROOT, "git", "archive", `--output=${join(checkout.folder, "sources.tar")}`, revision);
run(checkout.folder, "tar", "-xf", "sources.tar");
await symlink(join(ROOT, "node_modules"), join(checkout.folder, "node_modules"));
run(checkout.folder, "npm", "run", "--silent", "build");

const frozen = join(ROOT, "test/compat/frozen", revision);
await mkdir(frozen, { recursive: true });
await writeFile(join(ROOT, "test/compat/shown-names.txt"), `${(await shownNames(checkout.folder)).join("\n")}\n`);

const api = await importWithoutStacks(checkout.folder);
await using _ = { [Symbol.asyncDispose]: stopPostgres };
for (const [name, format] of Object.entries(STORED_FORMATS)) {
  await using data = await dataFolder();
  await format.write(api, data.path);
  const origin: Origin = { atMs: Date.now(), folder: data.path };
  await writeFile(join(data.path, "origin.json"), JSON.stringify(origin));
  run(data.path, "tar", "-czf", join(frozen, `${name}.tar.gz`), "--numeric-owner", ".");
}
run(ROOT, "test/versions/pack.sh", revision, revision);
run(ROOT, "test/versions/pack-programs.sh", revision);
