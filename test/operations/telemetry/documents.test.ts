/** The catalogues in docs/, the Grafana board and the alert rules, held against the code. */
import { readdirSync, readFileSync } from "node:fs";
import { parser } from "@prometheus-io/lezer-promql";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { METRIC_NAMES, METRICS, prometheusName } from "../../../src/operations/telemetry/catalogue.js";

const ROOT = new URL("../../../", import.meta.url);
const read = (file: string): string => readFileSync(new URL(file, ROOT), "utf8");

/** The cells of the rows that begin with code. */
function rowsOf(file: string): readonly (readonly string[])[] {
  return (read(file).match(/^\| `.*/gm) ?? []).map((row) =>
    row
      .replaceAll("`", "")
      .split(/ *\| */)
      .slice(1, -1),
  );
}

/** Each call of a logger has its event as first field, or in `fields` that were made just before. */
function loggedIn(source: string): readonly string[] {
  return Array.from(
    source.matchAll(/\blog(?:ger)?\??\.(trace|debug|info|warn|error)\(\s*(?:\.\.\.\w+\()?(fields)?/g),
    (call) => {
      const from = call[2] === undefined ? call.index : source.lastIndexOf("const fields", call.index);
      const event = /^[^{]*\{\s*event: ["`]([^"`]+)/.exec(source.slice(from))?.[1] ?? source.slice(from, from + 80);
      return `${event.replace(/\$\{.*/, "*")} ${call[1]}`;
    },
  );
}

/** `countLoss` warns under the event in its last argument. */
function countedIn(source: string): readonly string[] {
  return Array.from(source.matchAll(/\bcountLoss\([^{)]*\{ event: "([^"]+)/g), ([, event]) => `${event} warn`);
}

test("docs/reference/log-events.md has every event that is logged, with its levels, and no other", () => {
  const files = readdirSync(new URL("src", ROOT), { recursive: true, encoding: "utf8" });
  const sources = files.filter((file) => file.endsWith(".ts")).map((file) => read(`src/${file}`));
  const logged = [...sources.flatMap(loggedIn), ...sources.flatMap(countedIn)];
  const listed = rowsOf("docs/reference/log-events.md").flatMap(([event, levels = ""]) =>
    levels.split(", ").map((level) => `${event} ${level}`),
  );
  expect(listed.toSorted()).toEqual([...new Set(logged)].toSorted());
});

test("docs/reference/telemetry.md has every metric", () => {
  expect(rowsOf("docs/reference/telemetry.md").filter(([name]) => name?.startsWith("fractal_tree_"))).toEqual(
    METRIC_NAMES.map((name) => [
      prometheusName(name),
      METRICS[name].type,
      METRICS[name].labels.join(", "),
      METRICS[name].help,
    ]),
  );
});

const LABELS_BY_SERIES = new Map(
  METRIC_NAMES.flatMap((metric): [string, readonly string[]][] => {
    const [name, { type, labels }] = [prometheusName(metric), METRICS[metric]];
    return type === "histogram"
      ? [
          [`${name}_bucket`, [...labels, "le"]],
          [`${name}_count`, labels],
        ]
      : [[name, labels]];
  }),
);

/** Metrics and labels that do not exist. @throws SyntaxError, by Prometheus' own grammar */
function unknownIn(query: string): readonly string[] {
  const found = { Identifier: [] as string[], LabelName: [] as string[] };
  const tree = parser.configure({ strict: true }).parse(query);
  tree.iterate({ enter: ({ name, from, to }) => void found[name as keyof typeof found]?.push(query.slice(from, to)) });
  const labels = new Set(["job", ...found.Identifier.flatMap((series) => LABELS_BY_SERIES.get(series) ?? [])]);
  return [
    ...found.Identifier.filter((series) => !LABELS_BY_SERIES.has(series)),
    ...found.LabelName.filter((label) => !labels.has(label)),
  ];
}

test("a wrong query is noticed", () => {
  expect(unknownIn('sum by (path) (fractal_tree_nodes{status="x"}) / nodes')).toEqual(["nodes", "path", "status"]);
  expect(() => unknownIn("sum(fractal_tree_nodes")).toThrow(SyntaxError);
});

test("the board asks only for what is there", () => {
  const { panels } = JSON.parse(read("examples/monitoring/grafana-board.json")) as {
    panels: { targets: { expr: string }[] }[];
  };
  const queries = panels.flatMap(({ targets }) => targets).map(({ expr }) => expr.replace("$__rate_interval", "1m"));
  expect(queries.length).toBeGreaterThan(15);
  expect(queries.flatMap(unknownIn)).toEqual([]);
});

test("each alert asks for what is there, and names a section of the guide", () => {
  type Rule = { expr: string; annotations: { runbook: string } };
  const [{ rules }] = (parse(read("examples/monitoring/alerts.yaml")) as { groups: [{ rules: Rule[] }] }).groups;
  const headings = read("docs/operations/troubleshooting.md").match(/(?<=^## ).*/gm) ?? [];
  const sections = headings.map(
    (title) => `docs/operations/troubleshooting.md#${title.toLowerCase().replaceAll(/,? /g, "-")}`,
  );
  expect(rules.flatMap(({ expr }) => unknownIn(expr))).toEqual([]);
  for (const { annotations } of rules) expect(sections).toContain(annotations.runbook);
});
