/** Runs the steps that it is given, and kills itself by SIGKILL when PostgreSQL has carried out its nth statement. */
import { writeSync } from "node:fs";
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, type SqlPool, type StepDefinition, workflows } from "fractal-tree/workflows";
import { Pool } from "pg";

const { connectionString, schema, fatal, steps } = JSON.parse(process.argv[2] ?? "") as {
  connectionString: string;
  schema: string;
  fatal: number;
  steps: StepDefinition[];
};

let statements = 0;
const real = new Pool({ connectionString });
const pool: SqlPool = {
  end: () => real.end(),
  connect: async () => {
    const client = await real.connect();
    const query = async (text: string, values?: unknown[]) => {
      const result = await client.query(text, values);
      if (++statements === fatal) process.kill(process.pid, "SIGKILL");
      return result;
    };
    return { query, release: () => client.release(), on: () => {}, off: () => {} };
  },
};

const node = createNode({ path: "doomed", transport: memoryTransport() });
const flows = workflows(node, { state: postgresState({ pool, schema, leaseMs: 600_000 }), pollMs: 200_000 });
flows.register("work", ({ write, stepId }) =>
  write({ text: "insert into effects values ($1, $2)", values: [schema, stepId] }),
);
await flows.start(steps, { id: "r" });
writeSync(1, "acknowledged");
await flows.result("r");
process.exit(0);
