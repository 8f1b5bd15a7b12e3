/**
 * Many seeds of logs alone, one after the other: `npx tsx test/log/simulation/main.ts --from 1 --count 1000`. `npm run simulate --
 * --agreement` runs them with services, and on all cores. `--evidence` runs replicas under false evidence instead.
 */
import { parseArgs } from "node:util";
import { FailoverRun } from "./failover-run.js";
import { LogRun } from "./log-run.js";

const { values } = parseArgs({
  options: {
    from: { type: "string", default: "1" },
    count: { type: "string", default: "100" },
    evidence: { type: "boolean", default: false },
  },
});

async function runSeeds(from: number, count: number): Promise<boolean> {
  const sums: Record<string, number> = {};
  let broken = 0;
  for (let seed = from; seed < from + count; seed++) {
    const result = values.evidence ? { broken: await new FailoverRun(seed).run() } : await new LogRun(seed).run();
    if (result.broken !== null && ++broken <= 10) console.log(`seed ${seed} broke: ${result.broken.slice(0, 400)}`);
    for (const [name, value] of Object.entries(result)) {
      if (typeof value === "number") sums[name] = (sums[name] ?? 0) + value;
    }
  }
  console.log(`${broken} of ${count} broke`, JSON.stringify(sums));
  return broken === 0;
}

process.exit((await runSeeds(Number(values.from), Number(values.count))) ? 0 : 1);
