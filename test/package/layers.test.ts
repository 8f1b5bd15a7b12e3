/**
 * The house: `machines/` decides and knows nothing else; the rooms of `src/` import in one direction only. Read from
 * the import statements of the files, so that a new file is held to the rule without being listed.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/**
 * The rooms and what each may import directly; what is reached over several arrows is allowed, too. A room is a folder of
 * `src/` with what lies below it, unless that is a room of its own. `ground` are the files on which all stand, `entries` the
 * public subpaths. Rooms that are planned are listed, too.
 */
const ARROWS: Readonly<Record<string, readonly string[]>> = {
  cli: ["entries"],
  entries: ["telemetry", "raft", "dashboard", "workflows", "testing", "app", "gateway"],
  gateway: ["app", "browser"],
  browser: ["base/brand.ts"],
  "base/brand.ts": [],
  app: ["workflows", "actors/cluster", "raft", "log/postgres", "transport/postgres"],
  "log/postgres": ["log", "postgres"],
  "transport/postgres": ["transport", "postgres"],
  testing: ["testing/simulation", "app"],
  "testing/simulation": ["testing/world"],
  "testing/world": ["services"],
  "dashboard/ui": ["dashboard"],
  dashboard: ["observe"],
  observe: ["workflows", "actors/cluster"],
  "actors/cluster": ["actors/handoffs", "node"],
  "actors/handoffs": ["actors", "workflows"],
  actors: ["actors/state", "statechart", "node/options"],
  "actors/state": ["log", "postgres"],
  workflows: ["workflows/orchestration"],
  "workflows/orchestration": ["workflows/execution"],
  "workflows/execution": ["workflows/handoff"],
  "workflows/handoff": ["workflows/definition"],
  "workflows/definition": ["workflows/state"],
  "workflows/state": ["services", "postgres"],
  postgres: ["async"],
  services: [
    "services/locks",
    "services/barriers",
    "services/elections",
    "services/store",
    "services/replicas",
    "services/tasks",
    "services/schedules",
    "postgres",
  ],
  "services/schedules": ["services/tasks"],
  "services/locks": ["services/client"],
  "services/barriers": ["services/client"],
  "services/elections": ["services/client"],
  "services/store": ["services/client"],
  "services/replicas": ["services/client"],
  "services/tasks": ["services/client", "postgres"],
  "services/client": ["services/host"],
  "services/host": ["log", "node", "timetable"],
  timetable: ["ground"],
  raft: ["log"],
  telemetry: ["services"],
  log: ["transport"],
  "node/clients": ["node/heartbeat"],
  "node/view": ["node/heartbeat", "node/caller"],
  "node/operating": ["node/view"],
  "node/directory": ["node/caller"],
  node: [
    "node/operating",
    "node/directory",
    "node/clients",
    "node/view",
    "node/ending",
    "node/heartbeat",
    "node/caller",
    "node/pools",
    "watch",
    "statechart",
  ],
  "node/ending": ["node/owned-children", "node/parent"],
  "node/heartbeat": ["node/owned-children", "node/parent", "node/coordination"],
  "node/caller": ["node/direct"],
  "node/direct": ["node/routing", "node/pools"],
  "node/routing": ["node/children", "node/parent", "node/handlers"],
  "node/pools": ["node/children"],
  "node/owned-children": ["node/children"],
  "node/children": ["node/core", "calls"],
  "node/parent": ["node/core"],
  "node/handlers": ["node/core", "calls"],
  "node/coordination": ["node/core"],
  "node/core": ["node/options", "session", "calls"],
  "node/options": ["supervision"],
  watch: ["transport"],
  statechart: ["protocol", "async"],
  supervision: ["transport"],
  calls: ["protocol", "time"],
  session: ["transport"],
  transport: ["protocol", "async"],
  async: ["time"],
  protocol: ["ground"],
  time: ["ground"],
  ground: ["machines", "base/brand.ts"],
  machines: [],
};

const GROUND: ReadonlySet<string> = new Set([
  "errors.ts",
  "mishaps.ts",
  "guarded-signal.ts",
  "option-checks.ts",
  "event-stream.ts",
  "http-requests.ts",
  "realms.ts",
  "user-context.ts",
  "text-input.ts",
  "yaml-input.ts",
  "shared-listeners.ts",
]);

interface Import {
  readonly file: string;
  /** As written. */
  readonly specifier: string;
  /** The imported file, or null for a package. */
  readonly target: string | null;
  readonly isType: boolean;
}

const STATEMENT = /^(?:import|export)\s(?:(type)\s)?[^;"']*?from\s*["']([^"']+)["']|^import\s*["']([^"']+)["']/gm;
const DYNAMIC = /\bimport\(\s*["']([^"']+)["']\s*\)/g;

function importsOf(file: string): readonly Import[] {
  const text = withoutComments(readFileSync(join(ROOT, file), "utf8"));
  const statements = [...text.matchAll(STATEMENT)].map(([, type, from, bare]) =>
    toImport(file, from ?? bare ?? "", type !== undefined),
  );
  return [...statements, ...[...text.matchAll(DYNAMIC)].map(([, specifier]) => toImport(file, specifier ?? "", false))];
}

function withoutComments(text: string): string {
  return text.replaceAll(/\/\*[\s\S]*?\*\//g, "").replaceAll(/^\s*\/\/.*$/gm, "");
}

function toImport(file: string, specifier: string, isType: boolean): Import {
  const isRelative = specifier.startsWith(".");
  const target = isRelative ? sourceOf(join(dirname(file), specifier)) : null;
  return { file, specifier, target, isType };
}

function sourceOf(imported: string): string {
  const file = imported.replace(/\.js$/, ".ts");
  return existsSync(join(ROOT, `${file}x`)) ? `${file}x` : file;
}

function filesBelow(folder: string): readonly string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map((entry) => relative(ROOT, join(entry.parentPath, entry.name)))
    .toSorted();
}

/** `src/tree/node/core/core.ts` belongs to node/core, `src/cli/demos/demo/play.ts` to cli, `src/base/errors.ts` to the ground. */
function roomOf(file: string): string {
  const [top = "", ...inside] = file.split("/");
  if (top !== "src") return top;
  const [first = ""] = inside;
  if (inside.length === 1) return GROUND.has(first) ? "ground" : "entries";
  const nested = inside.slice(0, 2).join("/");
  return nested in ARROWS ? nested : first;
}

function reachable(room: string, seen = new Set<string>()): ReadonlySet<string> {
  if (seen.has(room)) return seen;
  seen.add(room);
  for (const next of ARROWS[room] ?? []) reachable(next, seen);
  return seen;
}

const FILES = [...filesBelow("machines"), ...filesBelow("src")];
const IMPORTS = FILES.flatMap(importsOf);

describe("rooms", () => {
  it("are read at all", () => {
    const errors = IMPORTS.find(
      (each) => each.file === "src/tree/protocol/path.ts" && each.target === "src/base/errors.ts",
    );
    expect(errors?.isType).toBe(false);
    const epoch = IMPORTS.find((each) => each.file === "src/tree/protocol/messages.ts");
    expect(epoch).toMatchObject({ target: "machines/node/epoch.ts", isType: true });
  });

  it("include every folder", () => {
    expect([...new Set(FILES.map(roomOf))].filter((room) => ARROWS[room] === undefined)).toEqual([]);
  });

  it("import downwards only", () => {
    const wrong = IMPORTS.filter(({ file, target }) => target !== null && !reachable(roomOf(file)).has(roomOf(target)));
    expect(wrong.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
  });

  it("have no circle", () => {
    const edges = new Map(Object.entries(ARROWS));
    expect([...edges.keys()].flatMap((room) => circleThrough(room, edges))).toEqual([]);
  });

  it("know no test, example or benchmark", () => {
    const outside = IMPORTS.filter(({ target }) => target !== null && !/^(?:machines|src)\//.test(target));
    expect(outside.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
  });
});

describe("machines/", () => {
  it("imports xstate and machines/ only", () => {
    const own = IMPORTS.filter(({ file }) => roomOf(file) === "machines");
    const foreign = own.filter(({ specifier, target }) => specifier !== "xstate" && target === null);
    expect(foreign.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
    expect(own.length).toBeGreaterThan(0);
  });
});

describe("files", () => {
  it("do not import each other in circles, types included", () => {
    const edges = new Map<string, string[]>(FILES.map((file) => [file, []]));
    for (const { file, target } of IMPORTS) if (target !== null) edges.get(file)?.push(target);
    expect(FILES.flatMap((file) => circleThrough(file, edges))).toEqual([]);
  });
});

/** The shortest circle of imports that leads back to `start`, as text, or nothing. */
function circleThrough(start: string, edges: ReadonlyMap<string, readonly string[]>): readonly string[] {
  const ways: string[][] = [[start]];
  const seen = new Set<string>();
  for (const way of ways) {
    for (const next of edges.get(way.at(-1) as string) ?? []) {
      if (next === start) return [[...way, start].join(" → ")];
      if (seen.has(next)) continue;
      seen.add(next);
      ways.push([...way, next]);
    }
  }
  return [];
}
