/**
 * Teaches: three common uses of workstreams on one small project: parallel changes of files, tests that meet at a barrier, and
 * documentation that appears page by page. Their handlers are in workstreams/developers.ts.
 *
 *   npm run build && npx tsx examples/workstream-patterns.ts               in one process, without a server
 *   npm run build && npx tsx examples/workstream-patterns.ts --processes   on worker processes and a JetStream log
 */
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { workstreams } from "fractal-tree/services";
import { withTeam } from "./workstreams/team.js";

const MODULES = {
  cart: "export function total(a, b) {\n  var sum = a + b;\n  return sum;\n}\n",
  tax: "export function taxed(net, percent) {\n  var tax = (net * percent) / 100;\n  return net + tax;\n}\n",
};

await withTeam(async (team, target) => {
  for (const [name, source] of Object.entries(MODULES)) {
    await mkdir(join(target, "src", name), { recursive: true });
    await writeFile(join(target, "src", name, "index.mjs"), source);
  }

  // Each stream changes other files, in a copy of its own. All changes reach the project together.
  const refactoring = await workstreams(team).open("refactoring", {
    target,
    streams: Object.keys(MODULES).map((id) => ({ id, type: "modernize" })),
  });
  console.log("declarations modernized:", await refactoring.converge());

  // Two streams write tests. The barrier opens when both are there, and only then they are run.
  const writing = await workstreams(team).open("writing", { target, streams: [{ id: "unit" }, { id: "integration" }] });
  await writing.converge();
  const testing = await workstreams(team).open("testing", {
    target,
    fileAccess: "read_only",
    streams: [{ id: "test" }],
  });
  console.log("tests passed:", (await testing.converge())["test"]);

  // Each page is merged as soon as it is written.
  const streams = [{ id: "api" }, { id: "readme" }, { id: "examples" }];
  const documenting = await workstreams(team).open("documenting", { target, convergence: "progressive", streams });
  for await (const { merged, missing } of documenting) {
    console.log(`merged ${merged.join(", ")}; missing: ${missing.map(({ id }) => id).join(", ") || "nothing"}`);
  }
  console.log("the project has", (await readdir(target)).toSorted().join(", "));
});
