/**
 * The modules that the page on tracing prints, with the real SDKs. Those have their own package.json, and run in a network
 * namespace that has only loopback. `TRACERS_IDLE_MS` sets for how long the idle replica is watched.
 */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, it } from "vitest";
import { codeBlocksIn } from "../../docs/site/code-blocks.js";
import { whyNoHosts, withOnlyLoopback } from "../support/servers/hosts.js";
import { sectionOf } from "../support/manual.js";
import { needsHosts } from "../support/needs-hosts.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

interface Report {
  /** `cause` is the id of the parent, or else of the linked span. */
  readonly spans: { id: string; cause?: string; name: string; startMs: number }[];
  readonly errors: { span: string; type: string; message: string; stack: string; tags?: object }[];
  readonly output: string;
}

const ROOT = join(import.meta.dirname, "../..");
const FOLDER = join(import.meta.dirname, "tracers");
const GENERATED = join(FOLDER, "node_modules/.generated");
const INSTALL_MS = 600_000;
const IDLE_MS = Number(process.env["TRACERS_IDLE_MS"] ?? 12_000);
const RUN_MS = IDLE_MS + PATIENCE_MS;

const run = promisify(execFile);
let node = process.execPath;

/** The SDKs need Node.js 22. */
beforeAll(async () => {
  if (whyNoHosts() !== null) return;
  if (!existsSync(join(FOLDER, "node_modules")))
    await run("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], { cwd: FOLDER });
  await mkdir(GENERATED, { recursive: true });
  if (Number.parseInt(process.versions.node) >= 22) return;
  node = join(GENERATED, "node_modules/.bin/node");
  if (!existsSync(node)) await run("npm", ["install", "--prefix", GENERATED, "--no-audit", "--no-fund", "node@22"]);
}, INSTALL_MS);

async function runUnder(sdk: string): Promise<Report> {
  const setup = join(GENERATED, `${sdk}.mjs`);
  const code = codeBlocksIn(sectionOf("operations/tracing.md", sdk))[0]?.code ?? "";
  await writeFile(setup, code.replace("fractal-tree/opentelemetry", join(ROOT, "dist/src/opentelemetry.js")));
  await using postgres = await startPostgres(await findPostgres());
  const line = [node, join(FOLDER, "collector.mjs"), String(RUN_MS), setup, postgres.connectionString, String(IDLE_MS)];
  const { stdout } = await run(...withOnlyLoopback(line), { maxBuffer: 2 ** 26 });
  return JSON.parse(stdout) as Report;
}

/** Returns the names of the spans that lead to this one, and its own. */
function pathTo(spans: Report["spans"], id: string | undefined): string[] {
  const span = spans.find((each) => each.id === id);
  return span === undefined ? [] : [...pathTo(spans, span.cause), span.name];
}

function handlersOf(request: string): [kind: string, path: string[]][] {
  return [
    ["actor", [request, "call actor.parcel.create", "event parcel", "invoke print"]],
    ["call", [request, "call labels@1.print", "handle labels@1.print"]],
    ["step", [request, "start label", "step print"]],
    ["stream", ["send workstream:print", "process workstream:print"]],
    ["task", [request, "send print", "process print"]],
  ];
}

it.for(["OpenTelemetry", "Sentry", "Datadog"])(
  "%s gets the handlers with their requests, statements and errors, and nothing of the background",
  { timeout: RUN_MS + PATIENCE_MS },
  async (sdk) => {
    needsHosts();
    const { spans, errors, output } = await runUnder(sdk);
    expect(output).toBe("");

    const paths = spans.toSorted((a, b) => a.name.localeCompare(b.name)).map(({ id }) => pathTo(spans, id));
    const statements = paths.filter((path) => /select|begin|listen/i.test(path.join()));
    const own = handlersOf("good request").map(([kind, path]) => [...path, `select now() as in_${kind}`]);
    // dd-trace makes the first statement of a connection a child of its socket's span.
    expect.soft(statements.map((path) => path.filter((name) => !name.includes(".s.PGSQL")))).toEqual(own);
    expect.soft(paths.filter(([first]) => first === "boot")).toEqual([["boot"]]);

    const failures = errors.map(({ span, ...error }) => ({ ...error, path: pathTo(spans, span) }));
    expect.soft(failures.toSorted((a, b) => a.message.localeCompare(b.message))).toEqual(
      handlersOf("bad request").map(([kind, path]) => ({
        path,
        type: "TypeError",
        message: `${kind} at postgres://***@db/shop`,
        stack: expect.stringContaining("formatAddress"),
        ...(sdk === "Sentry" && { tags: { [kind]: true } }),
      })),
    );
    expect.soft(JSON.stringify(errors)).not.toContain("hunter2");

    const idleSinceMs = spans.find(({ name }) => name === "idle")?.startMs ?? 0;
    expect(spans.filter(({ startMs }) => startMs > idleSinceMs)).toEqual([]);
  },
);
