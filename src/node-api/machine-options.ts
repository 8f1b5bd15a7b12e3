/** The options with which a node or a child is given a user's machine, and their checks. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type { AnyStateMachine, ContextFrom, InputFrom, NonReducibleUnknown, SnapshotFrom } from "xstate";
import type { LinkState } from "../../machines/node/link.js";
import { callable, known, positiveInteger, record } from "../base/option-checks.js";
import { resolveRoutes, type Routes } from "../statechart/routes-option.js";
import { assertSupportedMachine } from "../statechart/xstate-version.js";
import { DEFAULT_LIMITS } from "../statechart/guards/loop-bounds.js";
import { checkSystemId } from "../statechart/guards/system-ids.js";
import type { ChildSpec, ChildTemplate, SupervisionOptions } from "../tree/node/options/child-options.js";
import { assertSchema } from "../tree/node/options/commands.js";

/** A child of the template, as `machineOptions.children` lists it. */
export interface ListedChild {
  readonly id: string;
  /** The input of a machine, or what a starter is handed. */
  readonly args?: unknown;
}

/** A child as `machineOptions.reported` sees it. */
export interface ReportingChild {
  readonly id: string;
  readonly link: LinkState;
  /** The latest state that the child has reported; undefined before the first. */
  readonly reported: unknown;
}

/** What a node shows to the tree, as pure functions of its machine's snapshot. They run after the machine has changed. */
export interface ProjectionOptions<Machine extends AnyStateMachine = AnyStateMachine> {
  /**
   * The children of `supervision.template` that should exist. The node starts the new ones, stops those that are no longer
   * listed, and replaces those whose `args` have changed. Null says that the list is not known yet. @default none
   */
  readonly children?: (snapshot: SnapshotFrom<Machine>) => readonly ListedChild[] | null;
  /** What the children get, as with `synchronize`. With undefined they keep what they have. @default none */
  readonly document?: (snapshot: SnapshotFrom<Machine>) => unknown;
  /** What the parent gets, as with `setReported`. It also runs when a child's link or report has changed. @default none */
  readonly reported?: (snapshot: SnapshotFrom<Machine>, children: readonly ReportingChild[]) => unknown;
  /** What is wrong, or null, as with `setTrouble`. @default none */
  readonly trouble?: (snapshot: SnapshotFrom<Machine>) => string | null;
}

const PROJECTIONS = ["children", "document", "reported", "trouble"] as const;

/** How a node runs its machine. */
export interface MachineOptions<Machine extends AnyStateMachine = AnyStateMachine> extends ProjectionOptions<Machine> {
  /** A Standard Schema for events from callers. The machine receives the schema's output. @default any event */
  readonly events?: StandardSchemaV1;
  /**
   * The ids of the states to which callers may send `xstate.route`. The machine's own routes are not limited.
   * @default []
   */
  readonly routes?: readonly string[];
  /** Selects what callers see as `context`. Use it if the context holds values that cannot be sent. @default all of it */
  readonly publicContext?: (context: ContextFrom<Machine>) => unknown;
  /** The most microsteps for one event, unless a machine sets `options.maxIterations`. @default 10_000 */
  readonly maxIterations?: number;
  /** The most events that the machine and its actors may send each other without a pause. More is a crash. @default 100_000 */
  readonly maxChainedEvents?: number;
  /** The id under which the machine's children find it with `system.get`. @default none */
  readonly systemId?: string;
  /** How many recent steps the node keeps for the dashboard, and for a watcher that is cut off. @default 100 */
  readonly historyMax?: number;
}

export type SingletonInput<Input = unknown> = (term: { readonly token: number }) => Input;

/** With `any` or `unknown` in its place, a function beside it in a union would lose the type of its parameter. */
type InputFor<Machine extends AnyStateMachine> = AnyStateMachine extends Machine
  ? NonReducibleUnknown
  : InputFrom<Machine>;
type ResultFor<Machine extends AnyStateMachine> = AnyStateMachine extends Machine ? unknown : InputFrom<Machine>;

/** A child that runs a machine in its parent's process. Its `restart` defaults to `"transient"`, unless it is a singleton. */
export type MachineChildSpec<Machine extends AnyStateMachine = AnyStateMachine> = MachineChild<Machine> &
  (undefined extends InputFrom<Machine> ? unknown : { readonly input: unknown });

interface MachineChild<Machine extends AnyStateMachine> extends MachineTemplate<Machine> {
  /** The last token of its path. */
  readonly id: string;
  /** The machine's input at each start. For a singleton it may be a function of `{ token }` that returns the input. */
  readonly input?: SingletonInput<ResultFor<Machine>> | InputFor<Machine>;
  /** Runs the child on only one of the replicas that declare it, and moves it when that replica ends. @default false */
  readonly singleton?: boolean;
  /** Must be left out, because the parent starts the machine. */
  readonly start?: undefined;
}

/** A template for children that run a machine. The `args` of `startChild` are the machine's input. */
export interface MachineTemplate<Machine extends AnyStateMachine = AnyStateMachine>
  extends Omit<ChildTemplate, "start">, Pick<MachineNodeOptions, "children" | "supervision"> {
  readonly machine: Machine;
  readonly machineOptions?: MachineOptions<Machine>;
}

/** The options of `createNode` that concern users' machines. */
export interface MachineNodeOptions<Machine extends AnyStateMachine = AnyStateMachine> {
  /**
   * An XState machine that starts when the node is first ready and stops with the node. An unhandled error fails the node,
   * and a final state stops it. Reach it with `machineAt`. @default none
   */
  readonly machine?: Machine;
  /**
   * The machine's input at each start.
   *
   * `createNode` does not check its type. To check it, spread
   * `{ machine, input } satisfies MachineNodeOptions<typeof machine>` into the options.
   */
  readonly input?: InputFrom<Machine>;
  /** How the node runs `machine`: the validation of events, the visible context and limits. */
  readonly machineOptions?: MachineOptions<Machine>;
  /** The children, in the order of their start. @default none */
  readonly children?: readonly (ChildSpec | MachineChildSpec)[];
  /** How the children that this node starts are restarted. */
  readonly supervision?: Omit<SupervisionOptions, "template"> & { readonly template?: ChildTemplate | MachineTemplate };
}

export interface ResolvedMachine {
  readonly machine: AnyStateMachine;
  readonly input: unknown;
  readonly events: StandardSchemaV1 | null;
  readonly routes: Routes;
  readonly publicContext: ((context: unknown) => unknown) | null;
  readonly maxIterations: number;
  readonly maxChainedEvents: number;
  readonly systemId: string | undefined;
  readonly historyMax: number;
  readonly projections: ProjectionOptions | null;
}

type Given = Pick<MachineNodeOptions, "machine" | "input" | "machineOptions">;

/** Returns null if there is no machine. `prefix` comes before option names in messages. @throws InvalidOptionError */
export function resolveMachine(prefix: string, { machine, input, machineOptions }: Given): ResolvedMachine | null {
  if (machine === undefined && input === undefined && machineOptions === undefined) return null;
  assertSupportedMachine(`${prefix}machine`, machine);
  const option = `${prefix}machineOptions`;
  const options = record(option, machineOptions === undefined ? {} : machineOptions);
  known(option, options, [
    "events",
    "routes",
    "publicContext",
    "maxIterations",
    "maxChainedEvents",
    "systemId",
    "historyMax",
    ...PROJECTIONS,
  ]);
  const projected = PROJECTIONS.filter((name) => options[name] !== undefined);
  for (const name of projected) callable(`${option}.${name}`, options[name]);
  const { events, publicContext, systemId, historyMax = 100 } = options;
  const { maxIterations = DEFAULT_LIMITS.maxIterations, maxChainedEvents = DEFAULT_LIMITS.maxChainedEvents } = options;
  if (events !== undefined) assertSchema(`${option}.events`, events);
  return {
    machine,
    input,
    events: events ?? null,
    routes: resolveRoutes(`${option}.routes`, machine, options.routes),
    publicContext: publicContext === undefined ? null : callable(`${option}.publicContext`, publicContext),
    maxIterations: positiveInteger(`${option}.maxIterations`, maxIterations),
    maxChainedEvents: positiveInteger(`${option}.maxChainedEvents`, maxChainedEvents),
    systemId: systemId === undefined ? undefined : checkSystemId(`${option}.systemId`, systemId),
    historyMax: positiveInteger(`${option}.historyMax`, historyMax),
    projections: projected.length === 0 ? null : options,
  };
}
