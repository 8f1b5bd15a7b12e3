/** Config files, variables and `call` input as users write them, and what a mistake in them may print. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, describe, expect, it, vi } from "vitest";
import { boardLimits, environment } from "../../src/cli/environment.js";
import { parseJsonInput } from "../../src/cli/json-input.js";
import { serve } from "../../src/cli/serve/command.js";
import { openConfigFile, readConfig } from "../../src/cli/serve/config.js";
import { textOf } from "../../src/base/mishaps.js";
import { ORDINARY_FILES, OTHER_ENCODINGS } from "../base/saved-files.js";
import { runCli } from "./run-cli.js";
import { needsPosix } from "../support/needs-posix.js";

const folder = mkdtempSync(join(tmpdir(), "fractal-tree-config-"));
const file = join(folder, "config.yaml");
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const URL_WITH_SECRET = "postgresql://shop:hunter2secret@127.0.0.1/shop";

/** Everything that `serve --check` prints, warns of or throws. */
async function check(content: string | Uint8Array): Promise<string> {
  writeFileSync(file, content);
  const output: unknown[] = [];
  for (const method of ["log", "error"] as const)
    vi.spyOn(console, method).mockImplementation((line) => output.push(line));
  vi.spyOn(process, "emitWarning").mockImplementation((warning) => void output.push(warning));
  await serve(["--check", "--tree", "t", "--config", file]).catch((error: unknown) => output.push(textOf(error)));
  return output.join("\n").replaceAll(file, "FILE");
}

describe("a mistake prints no secret", () => {
  it.each([
    [`root: shop\npostgres: ${URL_WITH_SECRET}`, "FILE, line 2: postgres must be an object, got a string (not shown)"],
    [`postgres: { url: "${URL_WITH_SECRET}" }`, "postgres.url must be one of the options connectionString"],
    ["postgres: { password: hunter2secret }", "postgres.password must be one of the options"],
    ["postgres: { password:hunter2secret }", "is a space or a quote missing?"],
    ["postgres: { connectionString: postgres://shop:a,hunter2secret@db/shop }", "is a space or a quote missing?"],
    ["postgres: { connectionString: 'shop:hunter2secret@db/shop' }", "starts with postgresql://"],
    ["postgres: { connectionString: 'postgres://shop:1/hunter2secret@db/shop' }", "percent-encoded"],
    ["postgres: { schema: Hunter2secret }", "postgres.schema must be"],
    ["postgres: { connectionString: 20252025 }", "got a number (not shown)"],
    ["connection: { pass: 20252025 }", "connection.pass must be one of"],
    ["dashboard: hunter2secret", "dashboard must be an object"],
    ["dashboard: { token: hunter2secret }", "dashboard.token must be 16 or more"],
    ["token: hunter2secret", "token must be one of the options root"],
    [`logLevel: ${URL_WITH_SECRET}`, "logLevel must be one of"],
    [`log: { servers: "nats://hunter2secret@a" }`, "log.servers must be one of the options"],
    ["NATS_PASSWORD=hunter2secret", "contains only a string"],
    ["dashboard:\n  token: *hunter2secret", "an alias (*) has no anchor"],
    ["dashboard:\n  token: !hunter2secret", "line 2, column 10: a value starts with an unknown tag"],
    ["```yaml\ndashboard: { token: hunter2secret }\n```", "line 1, column 1"],
    ["dashboard:\n\ttoken: hunter2secret", "line 2, column 1: a tab is used for indentation"],
    ["dashboard:\n  token:\u00A0hunter2secret", "line 2, column 9: a no-break space"],
    ["dashboard:\n\u00A0\u00A0token: hunter2secret", "line 2, column 1: a no-break space"],
    ["dashboard:\n  token: |hunter2secret", "line 2"],
    ['dashboard:\n  token: "a"hunter2secret', "line 2"],
    ['dashboard:\n  token: "\\Uhunter2secret"', "backslash"],
    ["dashboard:\n  token: {{hunter2secret}}", "line 2"],
  ])("%j", async (content, message) => {
    const output = await check(content);
    expect(output).toContain(message);
    expect(output).not.toMatch(/unter2|20252025/);
  });

  it.each(["MAX_WORKERS", "ENGINE", "ROOT", "POOLS", "LOG_LEVEL", "POSTGRES_SCHEMA", "DASHBOARD_ORIGINS"])(
    "in FRACTAL_TREE_%s",
    async (name) => {
      vi.stubEnv(`FRACTAL_TREE_${name}`, URL_WITH_SECRET);
      const output = await check("");
      expect(output).toContain("must be");
      expect(output).not.toContain("hunter2");
    },
  );

  it("on the command line", async () => {
    const { stdout, stderr } = await runCli(["serve", "--json", URL_WITH_SECRET], { code: 2 });
    for (const output of [stdout, stderr]) expect(output).toContain("postgresql://***@127.0.0.1/shop");
  });
});

describe("a config file", () => {
  const SETTINGS = "# café\nroot: depot\nlogLevel: warn\n";

  it.each(ORDINARY_FILES)("is read from %s", async (_, save) => {
    expect(await check(save(SETTINGS))).toBe("the settings of the root depot are valid");
  });

  it.each(OTHER_ENCODINGS)("is rejected in %s", async (_, save) => {
    expect(await check(save(SETTINGS))).toBe(
      "FILE must be a file of YAML or JSON: it is not UTF-8 text; save it as UTF-8",
    );
  });

  it.each([
    '\uFEFF{ "root": "depot", }',
    "root: depot\nservices:\n  store:\n    # keysMax: 5\nnode:\n  children:\n    # - id: a\npostgres:\n  # schema: a",
  ])("is read from %j", async (content) => {
    expect(await check(content)).toBe("the settings of the root depot are valid");
  });

  it("takes a list or a comma-separated string", () => {
    writeFileSync(file, "connection: { servers: [a, b] }\nlog: { members: 'a, b,' }\npools: [orders]");
    const config = { connection: { servers: "a,b" }, log: { members: ["a", "b"] }, pools: { orders: {} } };
    expect(readConfig(openConfigFile(file))).toMatchObject(config);
  });

  it("does not take an empty connection string for none", async () => {
    expect(await check("postgres:\n  connectionString:")).toContain("postgres.connectionString must be");
  });

  it.each([
    ["node: { path: depot }", "node.path is ignored"],
    ["log: { engine: memory, replicas: 3 }", "log.replicas is ignored"],
    ["log: { engine: raft }", "a variable must complete the log's settings where the root runs: .*dir"],
  ])("gets a warning for %j", async (content, warning) => {
    expect(await check(content)).toMatch(new RegExp(`warning: ${warning}.*\n.* valid, with warnings`));
  });

  it.each([
    ["log:\n  pools: {}", "FILE, line 2: log.pools must be"],
    ["log:\n  replicas: 1\n  'replicas': 3", "line 3, column 3: a key appears twice"],
    ["log: { replicas: 0 }", "replicas must be"],
    ["log: { engine: raft, dir: data, preset: moon }", "preset must be"],
  ])("is rejected if the root would not start with %j", async (content, message) => {
    const output = await check(content);
    expect(output).toContain(message);
    expect(output).not.toContain("are valid");
  });

  it("lets hundreds of children share one anchor", async () => {
    const children = Array.from({ length: 500 }, (_, n) => `    - { <<: *site, id: site-${n} }\n`).join("");
    const content = `root: depot\nnode:\n  children:\n    - &site { id: first, critical: false }\n${children}`;
    expect(await check(content)).toBe("the settings of the root depot are valid");
  });

  it.each(["[PARTS]", "{ <<: [PARTS] }"])("is rejected if aliases multiply as %s", async (level) => {
    const lines = Array.from(
      { length: 50 },
      (_, n) => `a${n + 1}: &a${n + 1} ${level.replace("PARTS", `*a${n}, *a${n}`)}`,
    );
    expect(await check(["a0: &a0 { a: 1 }", ...lines].join("\n"))).toContain("expands too far");
  });
});

describe("a variable", () => {
  it("is read without the characters around it", () => {
    vi.stubEnv("FRACTAL_TREE_MAX_WORKERS", "2500\r").stubEnv("FRACTAL_TREE_POOLS", "\uFEFFa, b, \r");
    const { services, pools } = readConfig();
    expect([services.tasks, pools]).toEqual([{ maxWorkers: 2_500 }, { a: {}, b: {} }]);
  });

  it("sets its limit of the task queue", () => {
    vi.stubEnv("FRACTAL_TREE_CLAIM_TIMEOUT_MS", "700").stubEnv("FRACTAL_TREE_PUSH_TIMEOUT_MS", "900");
    expect(boardLimits("")).toEqual({ claimTimeoutMs: 700, pushTimeoutMs: 900 });
  });

  it("keeps the spaces of a password", () => {
    vi.stubEnv("NATS_PASSWORD", " a b \r");
    expect(environment("NATS_PASSWORD")).toBe(" a b ");
  });

  it("keeps using a Raft folder whose name ends in a carriage return", () => {
    needsPosix("line ends in file names");
    mkdirSync(join(folder, "raft\r"));
    vi.stubEnv("FRACTAL_TREE_RAFT_DIR", join(folder, "raft\r"));
    expect(readConfig().log).toMatchObject({ dir: join(folder, "raft\r") });
  });

  it("is shown when it is a mistyped number", async () => {
    vi.stubEnv("FRACTAL_TREE_MAX_WORKERS", "2,500");
    expect(await check("")).toContain('got "2,500"');
  });
});

describe("the input of call", () => {
  const INPUT = '{\n  "name": "café"\n}\n';

  it.each(ORDINARY_FILES)("is read from %s", (_, save) => {
    expect(parseJsonInput(save(INPUT), "")).toEqual({ name: "café" });
  });

  it.each(OTHER_ENCODINGS)("is rejected in %s", (_, save) => {
    expect(() => parseJsonInput(save(INPUT), "")).toThrow(/^INPUT must be JSON.*: it is not UTF-8 text/);
  });

  it("is not quoted when it is no JSON", () => {
    expect(() => parseJsonInput('{"pin":hunter2}', "")).toThrow(/^INPUT must be JSON(?!.*unter).*syntax error/);
  });

  it("gets a warning for a number that is rounded", () => {
    const warned = vi.spyOn(console, "error").mockReturnValue();
    parseJsonInput('{"id":9007199254740991}', "");
    expect(warned).not.toHaveBeenCalled();
    parseJsonInput('{"id":9007199254740993}', "");
    expect(warned.mock.calls.join()).toContain("too large for an exact number");
  });
});

describe("a large config file", () => {
  const MIB = 1_048_576;

  it("loads with 1 MiB of children in a heap of 256 MB", async () => {
    const children = Array.from({ length: 26_000 }, (_, n) => `    - id: site-${n}\n      critical: false\n`).join("");
    expect(children.length).toBeGreaterThan(MIB);
    writeFileSync(file, `root: depot\nnode:\n  childrenMax: 30000\n  children:\n${children}`);
    const env = { NODE_OPTIONS: "--max-old-space-size=256" };
    const { stdout } = await runCli(["serve", "--check", "--tree", "t", "--config", file], { env });
    expect(stdout).toContain("are valid");
  });

  it("is rejected above 2 MiB", async () => {
    const largest = "root: depot\n#".padEnd(2 * MIB, "-");
    expect(await check(largest)).toBe("the settings of the root depot are valid");
    expect(await check(`${largest}-`)).toContain("FILE is too large: the limit of --config is 2 MiB");
  });

  it("is rejected if it is nested deeper than the parser can follow", async () => {
    expect(await check("[".repeat(10_000) + "]".repeat(10_000))).toContain(
      "FILE must be a file of YAML or JSON: line 1",
    );
  });
});
