/**
 * Orchestrators that run the same steps, each in a schema of its own. The nth hears nothing more, and sends nothing more, once PostgreSQL has
 * carried out its nth statement. When one has come to the end all the same, the process is killed by SIGKILL, with whatever they have open.
 */
import { writeSync } from "node:fs";
import { createNode, memoryTransport } from "fractal-tree";
import { postgresState, type SqlPool, type StepDefinition, workflows } from "fractal-tree/workflows";
import { Pool } from "pg";

const { connectionString, steps } = JSON.parse(process.argv[2] ?? "") as {
  connectionString: string;
  steps: StepDefinition[];
};
const real = new Pool({ connectionString, max: 60 });
const never = new Promise<never>(() => {});

function haltingPool(fatal: number, halted: () => void): SqlPool {
  let statements = 0;
  const connect = async () => {
    const client = await real.connect();
    const query = async (text: string, values?: unknown[]) => {
      const result = await (statements < fatal ? client.query(text, values) : never);
      if (++statements < fatal) return result;
      halted();
      return never;
    };
    return { query, release: () => client.release(), on: client.on.bind(client), off: client.off.bind(client) };
  };
  return { connect, end: () => never };
}

/** How far it has come. */
function runUntil(fatal: number): Promise<string> {
  let reached = "nothing";
  return new Promise((resolve) => {
    const [schema, pool] = [`killed${fatal}`, haltingPool(fatal, () => resolve(reached))];
    const state = postgresState({ pool, schema, leaseMs: 3e6, writeTimeoutMs: 3e6 });
    const flows = workflows(createNode({ path: "doomed", transport: memoryTransport() }), { state, pollMs: 1e6 });
    flows.register("work", ({ write, stepId }) =>
      write({ text: "insert into effects values ($1, $2)", values: [schema, stepId] }),
    );
    void flows.start(steps, { id: "r" }).then(async () => {
      reached = "acknowledged";
      resolve((await flows.result("r")).status);
    });
  });
}

const all: string[] = [];
while (all.at(-1) !== "completed") all.push(await runUntil(all.length + 1));
writeSync(1, all.join());
process.kill(process.pid, "SIGKILL");
