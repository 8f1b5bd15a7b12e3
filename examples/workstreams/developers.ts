/** Handlers that change, test and document a small project. */
import { execFile } from "node:child_process";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { RunningWorkstream, WorkstreamHandler } from "fractal-tree/services";

const IMPORTS = `import assert from "node:assert";
import { total } from "../src/cart/index.mjs";
import { taxed } from "../src/tax/index.mjs";
`;

async function signatures({ workspace, readFile }: RunningWorkstream): Promise<readonly string[]> {
  const sources = await Promise.all(
    (await readdir(join(workspace, "src"))).map((name) => readFile(`src/${name}/index.mjs`)),
  );
  return sources.flatMap((source) => source.match(/(?<=export function ).*\)/g) ?? []);
}

export const developers: Readonly<Record<string, WorkstreamHandler>> = {
  async modernize({ id, readFile, writeFile }) {
    const parts = (await readFile(`src/${id}/index.mjs`)).split(/\bvar\b/);
    await writeFile(`src/${id}/index.mjs`, parts.join("const"));
    return parts.length - 1;
  },

  unit: ({ writeFile }) => writeFile("test/unit.mjs", `${IMPORTS}assert.equal(total(1, 2), 3);\n`),
  integration: ({ writeFile }) =>
    writeFile("test/integration.mjs", `${IMPORTS}assert.equal(taxed(total(60, 40), 19), 119);\n`),

  async test({ workspace, request, signal }) {
    await using _ = await request({ cpu_cores: 1 });
    const files = await readdir(join(workspace, "test"));
    for (const file of files)
      await promisify(execFile)(process.execPath, [join("test", file)], { cwd: workspace, signal });
    return files;
  },

  api: async (stream) =>
    stream.writeFile("API.md", (await signatures(stream)).map((each) => `## ${each}\n`).join("\n")),
  readme: async (stream) =>
    stream.writeFile("README.md", `# Shop\n\n${(await signatures(stream)).length} functions: see API.md.\n`),
  examples: async ({ readFile, writeFile }) =>
    writeFile("EXAMPLES.md", `~~~js\n${await readFile("test/integration.mjs")}~~~\n`),
};
