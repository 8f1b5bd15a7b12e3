/** The options of a schedule, and their validation. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type {
  MissedPolicy,
  OverlapPolicy,
  ScheduleSpec,
  ScheduleTarget,
  ScheduleTiming,
} from "../../machines/schedules/requests.js";
import type { Workflow, WorkflowDefinition } from "../../machines/workflows/definition.js";
import { invalidData } from "../base/data-checks.js";
import { InvalidOptionError } from "../base/errors.js";
import { propertyOf, textOf } from "../base/mishaps.js";
import type { Given } from "../tree/node/options/operation.js";
import { describeIssues } from "../tree/node/options/schema-issues.js";
import { flag, known, oneOf, positiveInteger, record } from "../base/option-checks.js";
import { fromAws, withStepRanges } from "./timetable/cron-dialects.js";
import { timetable } from "./timetable/timetable.js";
import { checkInput, type DeclaredTask, isDeclared, specOf } from "../tasks/task-definition.js";
import { type TaskOptions, toWish } from "../tasks/task-options.js";
import { type ScheduledRunOptions, encodeRun, runOptionsOf, type WorkflowStarter } from "./runs.js";

/** When a schedule fires: give `cron` or `everyMs`. */
export type ScheduleTimingOptions =
  | {
      /** Five fields (minute, hour, day of month, month, day of week), or six with seconds first. */
      readonly cron: string;
      /**
       * The zone of `cron`: an IANA name such as "Europe/Berlin", not an abbreviation such as "BST".
       *
       * An ambiguous abbreviation is rejected, unless the stored schedule already has it.
       *
       * @default "UTC"
       */
      readonly timeZone?: string;
      readonly everyMs?: undefined;
    }
  | {
      /** Fires at every multiple of this interval since 1970, so 3_600_000 fires on the hour. At least 100. */
      readonly everyMs: number;
      readonly cron?: undefined;
      readonly timeZone?: undefined;
    };

/** What `workflow(…)` of `fractal-tree/workflows` builds. */
interface WorkflowDeclaration<Input> {
  readonly definition: WorkflowDefinition;
  readonly input: StandardSchemaV1 | null;
  readonly types?: { readonly input: Input };
}

/** `Input` under this name; optional if undefined is a valid input. */
type Field<Name extends string, Input> = undefined extends Input
  ? { readonly [Key in Name]?: Input }
  : { readonly [Key in Name]: Input };

/** What a schedule starts: give `task` or `workflow`. `Input` is that of a declared task or workflow. */
export type ScheduleTargetOptions<Input = unknown> =
  | {
      /**
       * The task that each tick creates: the options of `create`, or a declared task with `input` beside it. It
       * cannot have `id`, `idempotencyKey`, `runAt` or `debounce`.
       *
       * The schedule sets the task's id. Its `meta` gets `schedule` and `scheduledAt`.
       */
      readonly task: Omit<TaskOptions, (typeof PER_TICK)[number]>;
      readonly workflow?: undefined;
    }
  | ({ readonly task: DeclaredTask<Input, unknown>; readonly workflow?: undefined } & Field<"input", Given<Input>>)
  | ({
      /**
       * The workflow that each tick starts: a declared workflow, the name of a defined one, or a definition.
       *
       * The run's `context` gets `schedule` and `scheduledAt`.
       */
      readonly workflow: Workflow;
      readonly task?: undefined;
    } & ScheduledRunOptions)
  | ({ readonly workflow: WorkflowDeclaration<Input>; readonly task?: undefined } & Field<"variables", Given<Input>> &
      Omit<ScheduledRunOptions, "variables">);

export interface SchedulePolicies {
  /**
   * What a tick does while the task or run of an earlier tick has not ended: start anyway (`allow`), not fire (`skip`),
   * wait for it (`queue`), or cancel it (`replace`). @default "allow"
   */
  readonly overlap?: OverlapPolicy;
  /**
   * Which ticks fire once they are more than `graceMs` late: `all`, none (`skip`), or the `latest` unless a newer tick
   * is due. `all` needs an `overlap` of `allow` or `queue`.
   * @default "latest"
   */
  readonly missed?: MissedPolicy;
  /** How late a tick may be before it counts as missed, in milliseconds. @default 60_000 */
  readonly graceMs?: number;
  /** Creates the schedule paused. It has no effect on a schedule that exists. @default false */
  readonly isPaused?: boolean;
}

/** A schedule says when it fires and what it starts. Give `cron` or `everyMs`, and `task` or `workflow`. */
export type ScheduleOptions<Input = unknown> = ScheduleTimingOptions & ScheduleTargetOptions<Input> & SchedulePolicies;

/** Task options that would make all ticks one task, or give them all one time. */
const PER_TICK = ["id", "idempotencyKey", "runAt", "debounce"] as const;
const RUN_OPTIONS = ["variables", "context", "tags", "maxParallel"] as const;
const OPTIONS = [
  "cron",
  "timeZone",
  "everyMs",
  "task",
  "workflow",
  "overlap",
  "missed",
  "graceMs",
  "isPaused",
] as const;

/** Leaves room for the tick's time in a run id of 200 characters. */
const NAME_LENGTH_MAX = 128;
const CRON_LENGTH_MAX = 500;
const EVERY_MIN_MS = 100;
const EVERY_MAX_MS = 100 * 365 * 86_400_000;
const RUN_BYTES_MAX = 65_536;

/** @throws InvalidOptionError, like all below */
export function scheduleName(option: string, name: string): string {
  if (typeof name === "string" && name.length <= NAME_LENGTH_MAX && /^[^\p{Cc}\p{Cs}]+$/u.test(name)) return name;
  throw new InvalidOptionError(
    option,
    name,
    `a string of 1 to ${NAME_LENGTH_MAX} characters without control characters`,
  );
}

export async function toSpec(
  name: string,
  options: ScheduleOptions,
  { nowMs, workflows, group }: { nowMs: number; workflows: WorkflowStarter | undefined; group: string },
): Promise<ScheduleSpec> {
  const { task } = record("options", options);
  known("options", options, [
    ...OPTIONS,
    ...(task === undefined ? RUN_OPTIONS : isDeclared(task) ? ["input" as const] : []),
  ]);
  const timing = toTiming(options, nowMs);
  const overlap = oneOf("overlap", options.overlap ?? "allow", ["allow", "skip", "queue", "replace"]);
  const missed = oneOf("missed", options.missed ?? "latest", ["latest", "all", "skip"]);
  const graceMs = positiveInteger("graceMs", options.graceMs ?? 60_000);
  flag("isPaused", options.isPaused ?? false);
  if (missed === "all" && (overlap === "skip" || overlap === "replace"))
    throw new InvalidOptionError(
      "overlap",
      overlap,
      '"allow" or "queue" with missed: "all", so that every missed tick runs',
    );
  if ((options.task === undefined) === (options.workflow === undefined))
    throw new InvalidOptionError("task", options.task, "given, or else workflow, but not both");
  const target =
    options.task === undefined
      ? await toRunTarget(name, options as never, workflows, group)
      : await toTaskTarget(options.task, propertyOf(options, "input"));
  return { timing, target, overlap, missed, graceMs };
}

function toTiming({ cron, timeZone, everyMs }: ScheduleTimingOptions, nowMs: number): ScheduleTiming {
  if ((cron === undefined) === (everyMs === undefined))
    throw new InvalidOptionError("cron", cron, "given, or else everyMs, but not both");
  if (cron !== undefined) return toCron(cron, checkTimeZone(timeZone ?? "UTC"), nowMs);
  if (timeZone !== undefined)
    throw new InvalidOptionError("timeZone", timeZone, "left out with everyMs (use cron for local times)");
  if (Number.isInteger(everyMs) && everyMs >= EVERY_MIN_MS && everyMs <= EVERY_MAX_MS) return { everyMs };
  throw new InvalidOptionError("everyMs", everyMs, `an integer from ${EVERY_MIN_MS} to ${EVERY_MAX_MS}`);
}

function toCron(cron: string, timeZone: string, nowMs: number): ScheduleTiming {
  const rule = 'a cron expression such as "30 2 * * *"';
  // croner would read a string with a colon as a single date.
  if (typeof cron !== "string" || cron.trim() === "" || cron.includes(":") || cron.length > CRON_LENGTH_MAX)
    throw new InvalidOptionError("cron", cron, rule);
  const written = cron.trim().split(/\s+/).join(" ");
  const aws = fromAws(written);
  // AWS's `0/15 * * * ? *` must not become valid, because it would fire every 15 seconds instead of minutes.
  const timing = { cron: aws === null ? withStepRanges(written) : written, timeZone };
  let nextMs: number | null;
  try {
    nextMs = timetable.next(timing, nowMs);
  } catch (error) {
    const hint = aws === null ? textOf(error).replace("CronPattern: ", "") : `for AWS's meaning, write "${aws}"`;
    throw new InvalidOptionError("cron", cron, `${rule} (${hint})`);
  }
  // An expression with a year stays valid after that year, so that the program that declares it still starts.
  if (nextMs !== null || timetable.next(timing, 0) !== null) return timing;
  throw new InvalidOptionError("cron", cron, "an expression that matches a date that exists");
}

function checkTimeZone(timeZone: string): string {
  const name = typeof timeZone === "string" ? timeZone.trim() : "";
  try {
    Intl.DateTimeFormat("en", { timeZone: name });
    return name;
  } catch {
    throw new InvalidOptionError("timeZone", timeZone, 'an IANA time zone such as "Europe/Berlin"');
  }
}

async function toTaskTarget(
  given: TaskOptions | DeclaredTask<unknown, unknown>,
  input: unknown,
): Promise<ScheduleTarget> {
  if (isDeclared(given)) await checkInput(given, input);
  const task: Partial<TaskOptions> = isDeclared(given) ? given.defaults : record("task", given);
  for (const field of PER_TICK) {
    if (task[field] !== undefined)
      throw new InvalidOptionError(`task.${field}`, task[field], "left out, because each tick has its own id and time");
  }
  try {
    const wish = isDeclared(given) ? specOf(given, input) : toWish(given);
    return { kind: "task", name: wish.type, wish };
  } catch (error) {
    if (!(error instanceof InvalidOptionError)) throw error;
    throw new InvalidOptionError(`task.${error.option}`.replace("task.options", "task"), error.value, error.rule);
  }
}

async function toRunTarget(
  name: string,
  {
    workflow: given,
    variables,
    context,
    tags,
    maxParallel,
  }: { readonly workflow: Workflow | WorkflowDeclaration<unknown> } & ScheduledRunOptions,
  workflows: WorkflowStarter | undefined,
  group: string,
): Promise<ScheduleTarget> {
  if (workflows === undefined)
    throw new InvalidOptionError("workflow", given, "declared through schedules(node, { workflows: workflows(node) })");
  const isTyped = typeof given === "object" && "definition" in (given ?? {});
  const { definition, input: schema } = isTyped
    ? (given as WorkflowDeclaration<unknown>)
    : { definition: given as Workflow, input: null };
  const options = {
    variables: await variablesOf(schema, variables),
    context,
    tags,
    maxParallel,
  } as ScheduledRunOptions;
  const rule = isTyped ? { allowMissingVariables: true } : {};
  await workflows.check(definition, { ...options, ...rule });
  const workflow = await workflows.check(definition, { ...runOptionsOf(name, options, 0), ...rule });
  const run = encodeRun({ workflow, options, ...rule });
  const bytes = Buffer.byteLength(run);
  if (bytes > RUN_BYTES_MAX)
    throw new InvalidOptionError(
      "workflow",
      bytes,
      `at most ${RUN_BYTES_MAX} bytes with its variables (define it, and give its name)`,
    );
  const label = typeof workflow === "string" ? workflow : (workflow as { readonly name?: string }).name;
  return { kind: "workflow", name: label ?? "(unnamed)", group, run };
}

/** Applies the input schema of a declared workflow, with its defaults and transformations. */
async function variablesOf(schema: StandardSchemaV1 | null, variables: unknown): Promise<unknown> {
  if (schema === null) return variables;
  const result = await schema["~standard"].validate(variables ?? {});
  if (result.issues === undefined) return result.value;
  throw invalidData("variables", variables, `valid for the workflow (${describeIssues(result.issues)})`);
}
