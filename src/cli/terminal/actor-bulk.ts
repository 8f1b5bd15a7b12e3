/** The filter of `fractal-tree actor`, and its subcommands that act on many actors. */
import type { Done } from "../../observe/model.js";
import { UsageError } from "../usage.js";
import { checkHasFilter, printAction } from "./subcommands.js";
import { printable } from "./text.js";
import { type Flags as VisitFlags, visit, wholeNumber } from "./visit.js";

const TEXT = { type: "string" } as const;

export const FILTER_OPTIONS = {
  state: TEXT,
  status: TEXT,
  index: { type: "string", multiple: true },
  "updated-since": TEXT,
  "updated-before": TEXT,
} as const;

export const BULK_OPTIONS = { all: { type: "boolean" }, "per-second-max": TEXT } as const;

type TextFlag = "state" | "status" | "updated-since" | "updated-before" | "per-second-max" | "reason";

interface Flags extends VisitFlags, Readonly<Partial<Record<TextFlag, string | undefined>>> {
  readonly index?: readonly string[] | undefined;
  readonly discard?: boolean | undefined;
}

export function filterOf(flags: Flags) {
  const { state, status, index } = flags;
  return { state, status, index, updatedSince: flags["updated-since"], updatedBefore: flags["updated-before"] };
}

/** Resolves with the exit code, which is 1 if any actor has failed. @throws UsageError */
export async function actOnMany(
  verb: "resume" | "delete" | "migrate",
  kind: string,
  flags: Flags,
  usage: string,
): Promise<number> {
  // An unset shell variable would otherwise drop its condition, and so widen the filter.
  const empty = Object.entries(flags).find(([name, value]) => name in FILTER_OPTIONS && value === "");
  if (empty !== undefined) throw new UsageError(`--${empty[0]} must not be empty`, usage);
  if (verb !== "migrate") checkHasFilter(flags, FILTER_OPTIONS, usage);
  const { reason, discard, "per-second-max": rate } = flags;
  const perSecondMax = rate === undefined ? undefined : wholeNumber("per-second-max", rate, usage);
  const common = { kind, reason, perSecondMax };
  const filtered = { ...common, ...filterOf(flags) };
  let failed = 0;
  const code = await visit({ flags, usage }, async (here) => {
    let done: Done<"actor.migrateAll">;
    if (verb === "resume") done = await printAction(here, flags, "actor.resumeMany", { ...filtered, discard });
    else if (verb === "delete") done = await printAction(here, flags, "actor.deleteMany", filtered);
    else done = await printAction(here, flags, "actor.migrateAll", common);
    ({ failed } = done);
    if (flags.json === true) return;
    for (const failure of done.failures) console.error(printable(`fractal-tree: ${failure.id}: ${failure.reason}`));
  });
  return code === 0 && failed > 0 ? 1 : code;
}
