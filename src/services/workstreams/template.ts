/** A group's options as YAML. */
import type * as Yaml from "yaml";
import {
  CONVERGENCE_TYPES,
  FALLBACKS,
  FILE_ACCESSES,
  GROUP_PROTOCOLS,
  type GroupSettings,
  STATE_TYPES,
  WORKSPACE_TYPES,
} from "../../../machines/workstreams/requests.js";
import { InvalidOptionError, InvalidTemplateError } from "../../errors.js";
import { propertyOf, textOf } from "../../mishaps.js";
import { flag, known, list, oneOf, record } from "../../option-checks.js";
import { text } from "../client/request-checks.js";
import { count } from "./group-options.js";

type Options = Partial<GroupSettings>;
/** Checks a value, and says which options it stands for. */
type Field = (field: string, value: never) => Options;

const SECONDS_MAX = 2_000_000;

const FIELDS: Readonly<Record<string, Field>> = {
  convergence_type: (field, value) => ({ convergence: oneOf(field, value, CONVERGENCE_TYPES) }),
  checkpoint_interval: (field, value) => ({ checkpointIntervalMs: secondsToMs(field, value) }),
  isolation: section({
    workspace: (field, value) => ({ workspace: oneOf(field, value, WORKSPACE_TYPES) }),
    file_access: (field, value) => ({ fileAccess: oneOf(field, value, FILE_ACCESSES) }),
  }),
  state_management: section({
    type: (field, value) => ({ state: oneOf(field, value, STATE_TYPES) }),
    sync_interval: (field, value) => ({ syncIntervalMs: secondsToMs(field, value) }),
  }),
  protocols: (field, value) => ({
    protocols: list<never>(field, value).map((each, place) => oneOf(`${field}.${place}`, each, GROUP_PROTOCOLS)),
  }),
  recovery: section({
    max_retries: (field, value) => ({ retriesMax: count(field, value) }),
    timeout: (field, value) => ({ timeoutMs: secondsToMs(field, value) }),
    require_progress: (field, value) => ({ requireProgress: flag(field, value) }),
    fallback: (field, value) => ({ fallback: oneOf(field, value, FALLBACKS) }),
  }),
};

/**
 * Reads the section `coordination` of a YAML text as options of a group; other sections are left to whoever owns the file. Its times are seconds.
 *
 * @throws InvalidTemplateError, with line, field and rule
 * @example
 * ```ts
 * const options = await parseTemplate("coordination: { convergence_type: progressive, recovery: { timeout: 600 } }");
 * await workstreams(node).open("docs", { ...options, streams: [{ id: "api" }, { id: "readme" }] });
 * ```
 */
export async function parseTemplate(template: string): Promise<Partial<GroupSettings>> {
  const yaml = await import("yaml");
  const lineCounter = new yaml.LineCounter();
  const document = yaml.parseDocument(text("template", template), { lineCounter, prettyErrors: false, merge: true });
  try {
    return section(FIELDS)("coordination", coordinationOf(dataOf(document)) as never);
  } catch (error) {
    if (!(error instanceof InvalidOptionError)) throw error;
    const offset = document.errors[0]?.pos[0] ?? offsetOf(yaml, document.contents, error.option.split("."));
    throw new InvalidTemplateError(lineCounter.linePos(offset).line, error);
  }
}

/** One of its fields that lacks its indentation would be left out without a word. */
function coordinationOf(data: unknown): unknown {
  if (typeof data === "string") throw new InvalidOptionError("template", data, "the text of a YAML file, not its name");
  const stray = Object.keys(FIELDS).find((name) => propertyOf(data, name) !== undefined);
  if (stray !== undefined) throw new InvalidOptionError(stray, propertyOf(data, stray), "indented below coordination");
  return propertyOf(data, "coordination");
}

function dataOf(document: Yaml.Document): unknown {
  try {
    if (document.errors[0] !== undefined) throw document.errors[0];
    return document.toJS();
  } catch (error) {
    throw new InvalidOptionError("template", textOf(error), "well-formed YAML");
  }
}

/** Where a field is named, or else the nearest one above it. */
function offsetOf(yaml: typeof Yaml, node: unknown, [name, ...rest]: readonly string[]): number {
  const pair = yaml.isMap(node) ? node.items.find(({ key }) => String(key) === name) : undefined;
  const found = yaml.isSeq(node) ? node.items[Number(name)] : pair?.key;
  return yaml.isNode(found) ? Math.max(found.range?.[0] ?? 0, offsetOf(yaml, pair?.value, rest)) : 0;
}

function section(fields: Readonly<Record<string, Field>>): Field {
  return (field, value) => {
    known(field, record<object>(field, value), Object.keys(fields));
    const parts = Object.entries<never>(value).map(([name, each]) => fields[name]?.(`${field}.${name}`, each));
    return Object.assign({}, ...parts) as Options;
  };
}

function secondsToMs(field: string, value: number): number {
  if (typeof value === "number" && value >= 0.01 && value <= SECONDS_MAX) return Math.round(value * 1_000);
  throw new InvalidOptionError(field, value, `a number of seconds from 0.01 to ${SECONDS_MAX}`);
}
