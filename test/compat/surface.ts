/** The public surface of a built checkout as text, one place per line: `PLACE: NAME NAME…`. */
import { execFile } from "node:child_process";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { TypeSurface } from "./type-surface.js";

export type Listing = ReadonlyMap<string, readonly string[]>;

/** Types that users write themselves, so that a new required member breaks their programs. */
const WRITTEN_BY_USERS =
  /^\S+ type:(?:\w*(?:Options|Spec|Wish|Definition|Like)|Transport|Log|OpenLog|LogMachine|Starter|StartedChild|StartableNode|Logger|Clock|EpochStore|SqlClient|Telemetry|StateManager)$/;

/** The arguments of handlers, which users build for their unit tests. */
const BUILT_IN_TESTS = /^\S+ type:(?:RunningTask|RunningWorkstream|(?:Child|Handler|Hook|Start|Step)Context)$/;

/** Required since 0.2.0, whose programs read them as numbers. Where releases conflict, the latest holds. */
const REQUIRED_BY_LATER_RELEASE = / type:RunningTask now requires \.(?:attemptsMax|createdAtMs)$/;

const helpTexts = new Map<string, Promise<string>>();

/** Starts one process for each command, however many releases are compared. */
function helpText(folder: string, words: readonly string[]): Promise<string> {
  const args = [join(folder, "dist/src/cli/main.js"), ...words, "--help"];
  const text =
    helpTexts.get(args.join(" ")) ?? promisify(execFile)(process.execPath, args).then(({ stdout }) => stdout);
  helpTexts.set(args.join(" "), text);
  return text;
}

/** Names that scripts and log queries depend on: commands, flags, variables and log events. */
async function namesOf(checkout: string, only?: Listing, bundle = checkout): Promise<Listing> {
  const helpOf = (...words: readonly string[]): Promise<string> => helpText(bundle, words);
  const names = new Map<string, readonly string[]>();
  for (const command of matches(await helpOf(), /(?<=^ {2})[a-z-]+(?= {2})/gm)) {
    if (only?.has(`command ${command}`) === false) continue;
    names.set(`command ${command}`, matches(await helpOf(command), /--[a-z][a-z-]+|\b(?:FRACTAL_TREE|NATS)_[A-Z_]+/g));
  }
  const files = (await readdir(join(checkout, "dist/src"), { recursive: true })).filter((file) => file.endsWith(".js"));
  const code = await Promise.all(files.map((file) => readFile(join(checkout, "dist/src", file), "utf8")));
  return names.set("log events", matches(code.join("\n"), /(?<=\bevent: ")\w+\.\w+(?=")/g));
}

function matches(text: string, pattern: RegExp): readonly string[] {
  return [...new Set(text.match(pattern))];
}

export async function listSurface(checkout: string): Promise<string> {
  using types = new TypeSurface(checkout);
  const places = [...types.list(), ...(await namesOf(checkout))];
  const lines = places.map(([place, names]) => [`${place}:`, ...names.toSorted()].join(" "));
  return `${lines.toSorted().join("\n")}\n`;
}

export function parseListing(text: string): Listing {
  const lines = text.trimEnd().split("\n");
  return new Map(
    lines.map((line) => {
      const [place = "", names = ""] = line.split(/:(?: |$)/);
      return [place, names.split(" ").filter(Boolean)];
    }),
  );
}

/** Describes each way in which the checkout breaks a program written against the listing. `bundle` is its bundled copy. */
export async function breaksOf(
  listing: Listing,
  types: TypeSurface,
  checkout: string,
  bundle: string,
): Promise<readonly string[]> {
  const names = await namesOf(checkout, listing, bundle);
  return [...listing].flatMap(([place, before]) => {
    const now = names.get(place) ?? types.stepsAt(place);
    if (now === undefined) return [`${place} is gone`];
    const lost = before.filter((name) => !now.includes(name)).map((name) => `${place} has lost ${name}`);
    const isNewlyRequired = (name: string): boolean =>
      name.startsWith(".") && !before.includes(name) && !now.includes(`?${name.slice(1)}`);
    const required = WRITTEN_BY_USERS.test(place) || BUILT_IN_TESTS.test(place) ? now.filter(isNewlyRequired) : [];
    const added = required.map((name) => `${place} now requires ${name}`);
    return [...lost, ...added.filter((line) => !REQUIRED_BY_LATER_RELEASE.test(line))];
  });
}
