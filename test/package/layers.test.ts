/** Imports run in one direction. They are read from the files, so a new file is held to the rule without being listed. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { globSync } from "tinyglobby";
import { describe, expect, it } from "vitest";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** The folders of `src`, from the top. A folder may import those on later lines, and `machines`. */
const LAYERS = [
  ["cli"],
  ["entry points"],
  ["testing"],
  ["web"],
  ["operations"],
  ["app"],
  ["create-node.ts", "task-queue.ts"],
  ["actors"],
  ["workflows"],
  ["root"],
  ["workstreams", "schedules"],
  ["tasks"],
  ["coordination"],
  ["log"],
  ["nodes"],
  ["machine-nodes"],
  ["node-api"],
  ["streams"],
  ["pools"],
  ["events"],
  ["inspection"],
  ["processes", "clients", "confinement"],
  ["statechart"],
  ["tree"],
  ["base"],
  ["machines"],
];

/**
 * The rules inside a folder: what each module may import from that folder, directly or through others. A module is a
 * subfolder that is listed here, with what lies below it. "." is the rest of the folder.
 */
const MODULES: Record<string, Record<string, string[]>> = {
  testing: { ".": ["simulation"], simulation: ["world"], world: [] },
  web: { gateway: ["browser"], browser: [] },
  operations: { "dashboard/ui": ["dashboard"], dashboard: ["observe"], observe: [], telemetry: [] },
  actors: {
    live: ["cluster"],
    cluster: ["handoffs", "directory"],
    directory: [],
    handoffs: ["."],
    ".": ["state", "statechart"],
    state: [],
    statechart: [],
  },
  workflows: {
    ".": ["orchestration"],
    orchestration: ["execution"],
    execution: ["handoff"],
    handoff: ["definition"],
    definition: ["state"],
    state: [],
  },
  schedules: { ".": ["timetable"], timetable: [] },
  tasks: { ".": ["client"], client: [] },
  coordination: {
    ".": ["locks", "barriers", "elections", "store", "replicas"],
    locks: ["client"],
    barriers: ["client"],
    elections: ["client"],
    store: ["client"],
    replicas: ["client"],
    client: ["host"],
    host: [],
  },
  log: { postgres: ["."], raft: ["."], ".": [] },
  inspection: { "feature.ts": ["operating"], operating: ["view"], view: ["."], watch: [], ".": [] },
  statechart: { crash: ["."], ".": [] },
  tree: {
    node: ["node/ending", "node/heartbeat", "node/caller"],
    "node/ending": ["node/owned-children", "node/routing"],
    "node/heartbeat": ["node/owned-children", "node/parent", "node/coordination"],
    "node/caller": ["node/routing"],
    "node/routing": ["node/children", "node/parent", "node/handlers"],
    "node/owned-children": ["node/children"],
    "node/children": ["node/core"],
    "node/parent": ["node/core"],
    "node/handlers": ["node/core"],
    "node/coordination": ["node/core"],
    "node/core": ["node/options", "session", "calls"],
    "node/options": ["supervision"],
    supervision: ["transport"],
    calls: ["protocol"],
    session: ["transport"],
    "transport/postgres": ["transport"],
    transport: ["protocol"],
    protocol: [],
  },
  base: { postgres: ["async"], async: ["time"], time: ["."], ".": [] },
};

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
  const target = isRelative ? sourceOf(posix.join(dirname(file), specifier)) : null;
  return { file, specifier, target, isType };
}

function sourceOf(imported: string): string {
  const file = imported.replace(/\.js$/, ".ts");
  return existsSync(join(ROOT, `${file}x`)) ? `${file}x` : file;
}

function filesBelow(folder: string): readonly string[] {
  return globSync(`${folder}/**/*.{ts,tsx}`, { cwd: ROOT }).toSorted();
}

function folderOf(file: string): string {
  const [top = "", first = "", ...rest] = file.split("/");
  if (top !== "src") return top;
  const isListed = LAYERS.some((layer) => layer.includes(first));
  return rest.length === 0 && !isListed ? "entry points" : first;
}

function depthOf(file: string): number {
  return LAYERS.findIndex((folders) => folders.includes(folderOf(file)));
}

/** `src/tree/node/core/core.ts` belongs to `node/core`, and `src/base/errors.ts` to `.`. */
function moduleOf(file: string): string {
  const [, folder = "", first = "", second = ""] = file.split("/");
  return [`${first}/${second}`, first].find((name) => name in (MODULES[folder] ?? {})) ?? ".";
}

function reachable(folder: string, module: string, seen = new Set<string>()): ReadonlySet<string> {
  if (seen.has(module)) return seen;
  seen.add(module);
  for (const next of MODULES[folder]?.[module] ?? []) reachable(folder, next, seen);
  return seen;
}

function mayImport(file: string, target: string): boolean {
  const folder = folderOf(file);
  // The browser's client must stay small, and load no module of Node.js.
  if (file.startsWith("src/web/browser/")) return /^src\/(?:web\/browser\/|base\/brand\.ts)/.test(target);
  if (folder !== folderOf(target)) return depthOf(file) < depthOf(target);
  return reachable(folder, moduleOf(file)).has(moduleOf(target));
}

const FILES = [...filesBelow("machines"), ...filesBelow("src")];
const IMPORTS = FILES.flatMap(importsOf);

describe("layers", () => {
  it("are read at all", () => {
    const errors = IMPORTS.find(
      (each) => each.file === "src/tree/protocol/path.ts" && each.target === "src/base/errors.ts",
    );
    expect(errors?.isType).toBe(false);
    const epoch = IMPORTS.find((each) => each.file === "src/tree/protocol/messages.ts");
    expect(epoch).toMatchObject({ target: "machines/node/epoch.ts", isType: true });
  });

  it("include every folder", () => {
    expect(FILES.filter((file) => depthOf(file) === -1)).toEqual([]);
  });

  it("import downwards only", () => {
    const wrong = IMPORTS.filter(({ file, target }) => target !== null && !mayImport(file, target));
    expect(wrong.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
  });

  it("have no circle", () => {
    for (const modules of Object.values(MODULES)) {
      const edges = new Map(Object.entries(modules));
      expect([...edges.keys()].flatMap((module) => circleThrough(module, edges))).toEqual([]);
    }
  });

  it("know no test, example or benchmark", () => {
    const outside = IMPORTS.filter(({ target }) => target !== null && !/^(?:machines|src)\//.test(target));
    expect(outside.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
  });
});

describe("the core", () => {
  it("imports only its own machines", () => {
    const ofCore = IMPORTS.filter(({ file }) => folderOf(file) === "tree");
    const foreign = ofCore.filter(({ target }) => /^machines\/(?!node\/|supervision\/|state\/)/.test(target ?? ""));
    expect(foreign.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
  });
});

describe("folders", () => {
  it("have at most 40 files side by side", () => {
    const files = globSync("{machines,src,test}/**/*.{ts,tsx}", { cwd: ROOT, ignore: "**/node_modules" });
    const counts = new Map<string, number>();
    for (const file of files) counts.set(dirname(file), (counts.get(dirname(file)) ?? 0) + 1);
    expect([...counts].filter(([, count]) => count > 40)).toEqual([]);
  });
});

describe("machines/", () => {
  it("imports xstate and machines/ only", () => {
    const own = IMPORTS.filter(({ file }) => folderOf(file) === "machines");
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
