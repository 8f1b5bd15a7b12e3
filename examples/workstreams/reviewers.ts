/** Agents that review source files. Where these match patterns, yours would ask a model. */
import { readdir } from "node:fs/promises";
import { extname, join } from "node:path";
import type { RunningWorkstream } from "fractal-tree/services";

const RULES: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  security: {
    "code is made from text": /\b(?:eval|new Function)\(/,
    "a secret is in the source": /(?:password|secret|api_?key)\s*[:=]\s*["'][^"']{4}/i,
  },
  maintainability: { "work is left undone": /(?:\/\/|#)\s*(?:TODO|FIXME)/, "a line is too long": /^.{200}/ },
  tests: {
    "a test is skipped or runs alone": /\b(?:it|test|describe)\.(?:skip|only)\(/,
    "code waits for time": /\bsleep\(\d/,
  },
};

interface Progress {
  readonly files: number;
  readonly findings: number;
  readonly examples: readonly string[];
}

async function sourcesIn(top: string, folder = ""): Promise<readonly string[]> {
  const sources: string[] = [];
  for (const entry of await readdir(join(top, folder), { withFileTypes: true })) {
    if (/^(?:\.|node_modules$|dist$)/.test(entry.name)) continue;
    if (entry.isDirectory()) sources.push(...(await sourcesIn(top, join(folder, entry.name))));
    else if (entry.isFile() && /\.(?:[cm]?[jt]sx?|py|go|rs|java)$/.test(entry.name))
      sources.push(join(folder, entry.name));
  }
  return sources;
}

/** Tells the reviews which files to read, in parts that fit into a value of the shared state. */
async function analysis({ workspace, state }: RunningWorkstream): Promise<string> {
  const sources = await sourcesIn(workspace);
  for (let first = 0; first < sources.length; first += 200)
    await state.set(`sources/${first}`, sources.slice(first, first + 200));
  return `${sources.length} source files: ${[...new Set(sources.map((path) => extname(path)))].join(", ")}`;
}

async function review(stream: RunningWorkstream<unknown, Progress>): Promise<string> {
  const { id, state, partial } = stream;
  await using _ = await stream.request({ memory_mb: 256 }, { atLeast: { memory_mb: 32 } });
  const sources = Object.entries(state.snapshot).flatMap(([key, part]) =>
    key.startsWith("sources/") ? (part as string[]) : [],
  );
  let { files, findings, examples } = partial ?? { files: 0, findings: 0, examples: [] };
  for (const path of sources.slice(files)) {
    const found = check(id, path, await stream.readFile(path));
    [files, findings, examples] = [files + 1, findings + found.length, [...examples, ...found].slice(0, 5)];
    stream.report({ files, of: sources.length });
    if (files !== Math.ceil(sources.length / 2)) continue;
    await stream.save({ files, findings, examples });
    if (process.env["DOOMED_STREAM"] === id) process.kill(process.pid, "SIGKILL");
  }
  await state.update<object>("findings", (all) => ({ ...all, [id]: findings }));
  return [`${findings} findings in ${files} files`, ...examples].join("\n- ");
}

function check(topic: string, path: string, text: string): readonly string[] {
  const rules = Object.entries(RULES[topic] ?? {});
  return text
    .split("\n")
    .flatMap((line, place) =>
      rules.filter(([, pattern]) => pattern.test(line)).map(([finding]) => `${path}:${place + 1}: ${finding}`),
    );
}

export const reviewers = { analysis, review };
