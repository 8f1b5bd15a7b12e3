/**
 * Finds the context fields that a machine starts with, and the children that it spawns. Both may be computed by the
 * user's functions from an input that is not stored, so those functions are called with a placeholder. Only the
 * `context` function and the assigners that mention `spawn` are called, and one that throws declares nothing more.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { withDescendants } from "../../statechart/describe.js";

/** One call of `spawn`, or one `spawnChild` action. */
export interface Spawn {
  /** The name of the logic, or the logic itself. */
  readonly source: unknown;
  /** Undefined if the id is generated or computed. */
  readonly id: string | undefined;
  /** True if the machine computes it. */
  readonly systemId: string | true | undefined;
  readonly syncSnapshot: boolean;
  /** The state whose entry spawns the child: the root for the `context` function. */
  readonly enteredState: AnyStateNode | undefined;
}

export interface Declarations {
  readonly contextFields: readonly string[];
  /** Only its constant fields have real values. The others may hold placeholders. */
  readonly initialContext: unknown;
  readonly spawns: readonly Spawn[];
}

type Spawner = (source: unknown, options: unknown) => unknown;

/** The text of a placeholder, by which a string that was computed from one is recognized. */
const COMPUTED = "\0";
/** Ends a loop that follows a placeholder's properties. */
const READS_MAX = 10_000;

const declarations = new WeakMap<AnyStateMachine, Declarations>();

/** The result is computed once per machine. */
export function declarationsOf(machine: AnyStateMachine): Declarations {
  const found = declarations.get(machine) ?? findDeclarations(machine);
  declarations.set(machine, found);
  return found;
}

function findDeclarations(machine: AnyStateMachine): Declarations {
  const spawns: Spawn[] = [];
  const spawnerIn =
    (enteredState?: AnyStateNode): Spawner =>
    (source, options) => {
      spawns.push({ source, enteredState, ...spawnOptionsOf(options) });
      return placeholder();
    };
  const { context } = machine.config;
  const initial = typeof context === "function" ? callWithPlaceholders(context, spawnerIn(machine.root)) : context;
  for (const node of withDescendants(machine.root)) {
    const transitions = [...[...node.transitions.values()].flat(), ...(node.always ?? [])];
    const others = [...node.exit, ...transitions.flatMap(({ actions }) => actions)];
    for (const action of node.entry) findSpawns(machine, action, spawnerIn(node));
    for (const action of others) findSpawns(machine, action, spawnerIn());
  }
  const fields = Object.entries(initial ?? {}).filter(([, value]) => value !== undefined);
  return { contextFields: fields.map(([name]) => name), initialContext: initial, spawns };
}

function findSpawns({ implementations }: AnyStateMachine, action: unknown, spawn: Spawner): void {
  const name = typeof action === "string" ? action : propertyOf(action, "type");
  const resolved = typeof action === "function" ? action : propertyOf(implementations.actions, String(name));
  if (typeof resolved !== "function") return;
  const { type, src, assignment = {} } = resolved as { type?: string; src?: unknown; assignment?: object };
  if (type === "xstate.spawnChild") spawn(src, Object.assign({}, resolved));
  const assigners: unknown[] = typeof assignment === "function" ? [assignment] : Object.values(assignment);
  for (const assigner of assigners) {
    if (typeof assigner === "function" && String(assigner).includes("spawn")) callWithPlaceholders(assigner, spawn);
  }
}

function spawnOptionsOf(options: unknown): Pick<Spawn, "id" | "systemId" | "syncSnapshot"> {
  const [id, systemId] = [propertyOf(options, "id"), propertyOf(options, "systemId")];
  return {
    id: typeof id === "string" && !id.includes(COMPUTED) ? id : undefined,
    systemId: typeof systemId === "string" ? systemId.includes(COMPUTED) || systemId : undefined,
    syncSnapshot: propertyOf(options, "syncSnapshot") === true,
  };
}

function callWithPlaceholders(userFunction: unknown, spawn: Spawner): unknown {
  const value = placeholder();
  const args = { spawn, input: value, context: value, event: value, self: value, system: value };
  try {
    return (userFunction as (args: object, params: unknown) => unknown)(args, value);
  } catch {
    return undefined;
  }
}

/** Returns a value that has every property, can be called, and iterates over nothing. */
function placeholder(): unknown {
  let reads = 0;
  const value: unknown = new Proxy(() => {}, {
    apply: () => value,
    get: (_, key) => {
      if (++reads > READS_MAX) throw new RangeError("the placeholder was read too often");
      if (key === Symbol.toPrimitive) return (hint: string) => (hint === "number" ? 0 : COMPUTED);
      return key === Symbol.iterator ? () => [].values() : value;
    },
  });
  return value;
}
