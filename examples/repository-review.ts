/**
 * Teaches: agents review a repository. One analyses it, three review it in parallel, and the report grows as each is done. The agents
 * (workstreams/reviewers.ts) go by rules, so that no network is needed. With processes, one of them is killed half way.
 *
 *   npm run build && npx tsx examples/repository-review.ts [FOLDER]               in one process, without a server
 *   npm run build && npx tsx examples/repository-review.ts [FOLDER] --processes   on worker processes and a JetStream log
 */
import { workstreams } from "fractal-tree/services";
import { withTeam } from "./workstreams/team.js";

const repository = process.argv.slice(2).find((argument) => !argument.startsWith("--")) ?? ".";
const reviews = ["security", "maintainability", "tests"];

await withTeam(async (team) => {
  const review = await workstreams(team).open<string>("review", {
    convergence: "progressive",
    target: repository,
    workspace: "shared", // who only reads needs no copy
    fileAccess: "read_only",
    streams: [{ id: "analysis" }, ...reviews.map((id) => ({ id, type: "review", dependencies: ["analysis"] }))],
  });

  for await (const { merged, results, missing } of review) {
    for (const id of merged) console.log(`## ${id}\n${results[id]}\n`);
    const late = missing.map(({ id, state, sinceMs }) => `${id} (${state} for ${Date.now() - sinceMs} ms)`);
    if (late.length > 0) console.log(`still missing: ${late.join(", ")}\n`);
  }
  console.log("findings:", await review.state.get("findings"));
  for await (const { what, stream, message } of review.events()) {
    if (what === "stream.interrupted") console.log(`${stream} went on elsewhere: ${message}`);
  }
});
