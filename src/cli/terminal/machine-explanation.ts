/** `fractal-tree machine explain` and `explain machine`. They fail for a machine that is down, even if they show its crash. */
import { CommandError, type CommandErrorDetails } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { briefly } from "../../operations/observe/in-time.js";
import type { Read } from "../../operations/observe/model.js";
import { findAlias } from "../../operations/observe/singleton-alias.js";
import { MACHINE_DETAIL } from "../../machine-nodes/views/operations.js";
import { atNodeOrAlias } from "./aliases.js";
import { read } from "./list-page.js";
import { machineLines } from "./machine-text.js";
import { printLines, toJson } from "./text.js";
import { FailureWithFindings, type Visit } from "./visit.js";

type Machine = Read<"machine">;

interface Found {
  readonly machine: Machine;
  /** Undefined if the machine is there. */
  readonly error?: unknown;
}

/** `jsonOf` gives the output for `--json`. */
export async function explainMachine(
  here: Visit,
  flags: { readonly json?: boolean | undefined },
  jsonOf: (explanation: { readonly lines: readonly string[]; readonly facts: object }) => object,
): Promise<void> {
  const { machine, error } = await find(here);
  const { chart: _, ...facts } = machine;
  const lines = machineLines(facts.path, facts);
  const json = jsonOf({ lines, facts });
  if (error !== undefined) throw new FailureWithFindings(error, lines, json);
  printLines(flags.json === true ? [toJson(json)] : lines);
}

async function find(here: Visit): Promise<Found> {
  let machine: Machine;
  try {
    machine = await atNodeOrAlias(here, (path) => read(here, "machine", { path, withCrash: true }));
  } catch (error) {
    const crashed = codeOf(error) === "WRONG_STATE" ? await crashedSingleton(here) : undefined;
    if (crashed === undefined) throw error;
    return { machine: crashed, error };
  }
  if (machine.absence !== undefined) return { machine, error: errorOf(machine) };
  return { machine: machine.path === here.path ? machine : withLaterCrash(machine, await crashedSingleton(here)) };
}

/** The error that the question would have had without the evidence. */
function errorOf({ path, absence = "", absenceCode }: Machine): CommandError {
  const code = absenceCode as CommandErrorDetails["code"];
  const name = MACHINE_DETAIL.command;
  return new CommandError({ status: "notStarted", code, message: absence, path, name, commandId: "" });
}

/** A singleton that has crashed in one replica may have moved to another, or may run nowhere. Returns its latest crash. */
async function crashedSingleton(here: Visit): Promise<Machine | undefined> {
  const alias = await findAlias(briefly(here.observer.source), here.path).catch(() => null);
  const below = here.path.split(".").slice(2);
  const standbys = (alias?.rows ?? []).filter(({ singleton, unseen }) => singleton !== "active" && unseen === "");
  const paths = standbys.map(({ path }) => [path, ...below].join("."));
  const machines = await Promise.all(
    paths.map((path) => read(here, "machine", { path, withCrash: true }).catch(() => null)),
  );
  const crashed = machines.flatMap((machine) => (machine?.lastCrash === undefined ? [] : [machine]));
  return crashed.toSorted((one, other) => crashedAtMs(other) - crashedAtMs(one))[0];
}

function withLaterCrash(running: Machine, crashed: Machine | undefined): Machine {
  if (crashed?.lastCrash === undefined || crashed.machine !== running.machine) return running;
  if (crashedAtMs(crashed) <= crashedAtMs(running)) return running;
  const { crash: _, ...rest } = running;
  return { ...rest, lastCrash: crashed.lastCrash, ...(crashed.crash && { crash: crashed.crash }) };
}

function crashedAtMs({ lastCrash }: Machine): number {
  return lastCrash?.atMs ?? -Infinity;
}
