/**
 * Finds the _unknown targets_ of a test: the children and actors that were sent events, but have existed on no path.
 *
 * Each is listed in the report. It also fails the test, unless it may be correct:
 *
 * TRG1. Children may join from outside. So a node that admits them passes if it has had no child, or if it has no
 *       template and the id comes from the user's samples. An id that plainly means another node, such as a
 *       sibling, is a mistake even then.
 * TRG2. A machine may make up new ids on each path, and a setback or a race may keep such a child from ever starting. So
 *       events for the children of a template count only in a healthy tree without races.
 * TRG3. A replay sees only one path. So it judges such a child or an actor only if its text names that target.
 * TRG4. A template's child, or an actor that an event creates, may start only beyond the search. So it is a mistake only
 *       after a complete search.
 */
import { isNearly } from "../../base/misspellings.js";
import { lastToken, parentPath, rootOf } from "../../tree/protocol/path.js";
import type { MachineRun } from "./runs/machine-run.js";
import type { MachineTestSettings } from "./options.js";
import type { Member } from "./runs/run-machines.js";
import { firstUntestedTowards, type Sending, sendingsOf } from "./sendings.js";

const LISTED_MAX = 5;

/** The node whose child a target would be. */
interface Parent {
  readonly path: string;
  readonly acceptsJoining: boolean;
  readonly hasTemplate: boolean;
}

/** An event for a target that was not known to exist. `to` is that target. */
export interface Suspect extends Sending {
  /** Null for an actor. */
  readonly parent: Parent | null;
}

export interface Search {
  /** Whether it has tried every step in every exact state, and no actor has lacked a stand-in. */
  readonly isComplete: boolean;
}

export class Targets {
  readonly #settings: MachineTestSettings;
  readonly #addressed = new Set<string>();
  readonly #existing = new Set<string>();
  readonly #watched = new WeakSet<Member>();

  constructor(settings: MachineTestSettings) {
    this.#settings = settings;
  }

  get unknown(): readonly string[] {
    return [...this.#addressed].filter((path) => !this.#existing.has(path)).toSorted();
  }

  /** A child may come and go within one step. */
  watch(member: Member): void {
    if (this.#watched.has(member) || member.actor !== undefined) return;
    this.#watched.add(member);
    member.node.on("child.changed", ({ id }) => void this.#existing.add(`${member.path}.${id}`));
  }

  /** Call it after each step. */
  suspectsOf(run: MachineRun): readonly Suspect[] {
    const { machines, actors } = run;
    for (const member of machines.active) this.watch(member);
    for (const path of machines.childPaths) this.#existing.add(path);
    return sendingsOf(machines, actors.targets).flatMap((sending) => {
      const to = targetOf(run, sending);
      if (to === undefined || this.#existing.has(to)) return [];
      this.#addressed.add(to);
      const parent = actors.targets.has(to) ? null : parentOf(machines.at(parentPath(to) ?? "") as Member);
      return mayBeHindered(run, parent) ? [] : { ...sending, to, parent };
    });
  }

  /** Call it when all paths have been taken. Returns the mistake and its remedy, or null if there may be none. */
  judge(suspect: Suspect, { isComplete }: Search): string | null {
    const { from, type, to, parent } = suspect;
    if (this.#existing.has(to)) return null;
    const problem = `${to}, which has existed on no path`;
    const { replay, replayText } = this.#settings;
    const hasSeenEnough = isComplete || !this.#mayStartLater(suspect); // TRG4
    const knowsAllChildren = replay === null ? hasSeenEnough : parent?.hasTemplate === false; // TRG3
    const isMistake = replayText.includes(problem) || (knowsAllChildren && this.#isMistake(suspect));
    return isMistake ? `${from} sent ${type} to ${problem}\n${this.#remedyFor(suspect)}` : null;
  }

  #mayStartLater({ to, parent }: Suspect): boolean {
    if (parent !== null) return parent.hasTemplate;
    return this.#settings.actors.some(({ kind, id }) => id === undefined && to.startsWith(`${kind.name}/`));
  }

  /** TRG1 */
  #isMistake({ to, parent }: Suspect): boolean {
    if (parent === null || !parent.acceptsJoining || this.#siblingMeantBy(to) !== undefined) return true;
    const { events, documents, invocations } = this.#settings;
    const isInSamples = contains([events, documents, invocations], lastToken(to), new Set());
    if (this.#childIdsOf(parent.path).length > 0) return parent.hasTemplate || !isInSamples;
    return !isInSamples && remedyForAncestor(parent.path, lastToken(to)) !== undefined;
  }

  #remedyFor({ to, parent }: Suspect): string {
    if (parent === null) return "Correct the id, list that actor in actors, or send the event with create.";
    const sibling = this.#siblingMeantBy(to);
    if (sibling !== undefined) return `A bare id names a child. For the sibling, write ${sibling}.`;
    const forAncestor = remedyForAncestor(parent.path, lastToken(to));
    if (forAncestor !== undefined) return `${forAncestor} If you mean a child, declare it in children.`;
    const ids = this.#childIdsOf(parent.path);
    const listed = ids.slice(0, LISTED_MAX).join(", ") + (ids.length > LISTED_MAX ? " and others" : "");
    const known = parent.hasTemplate || ids.length === 0 ? "" : ` (${parent.path} has ${listed})`;
    const otherwise = parent.hasTemplate ? "add a sample that starts that child" : "declare that child in children";
    return `Correct the id${known}, or ${otherwise}.`;
  }

  #siblingMeantBy(target: string): string | undefined {
    const sender = parentPath(target) ?? "";
    const sibling = `${parentPath(sender)}.${lastToken(target)}`;
    return sibling !== sender && this.#existing.has(sibling) ? sibling : undefined;
  }

  #childIdsOf(parent: string): readonly string[] {
    return [...this.#existing].filter((path) => parentPath(path) === parent).map(lastToken);
  }
}

/** Whether the run's last step has sent the same event. */
export function repeats(run: MachineRun, { from, type, to, parent }: Suspect): boolean {
  const isSame = (each: Sending): boolean => each.from === from && each.type === type && targetOf(run, each) === to;
  return sendingsOf(run.machines, run.actors.targets).some(isSame) && !mayBeHindered(run, parent);
}

/** Undefined unless the id, which the node at this path takes for a child's, plainly means a node above it. */
function remedyForAncestor(path: string, id: string): string | undefined {
  const above = parentPath(path);
  if (above === null) return undefined;
  if (id === "parent") return "A bare id names a child. For the parent, use sendParent.";
  const root = rootOf(path);
  if (isNearly(id, root) && stemOf(id) !== stemOf(root)) return `A full path begins with ${root}.`;
  const ids = above.split(".");
  const ancestor = ids.slice(0, ids.lastIndexOf(id) + 1).join(".");
  return ancestor === "" ? undefined : `A bare id names a child. For the ancestor, write ${ancestor}.`;
}

/** `device` and `devices2` are no misspellings of `devices`. */
function stemOf(id: string): string {
  return id.replace(/s?\d*$/, "");
}

/** Undefined unless the test can tell whether it exists. */
function targetOf({ machines, actors }: MachineRun, { to }: Sending): string | undefined {
  return actors.targets.has(to) ? to : firstUntestedTowards(machines, to);
}

/** TRG2 */
function mayBeHindered(run: MachineRun, parent: Parent | null): boolean {
  return parent?.hasTemplate === true && (!run.isHealthy || run.races.hasBegun);
}

function parentOf({ path, runtime }: Member): Parent {
  const { acceptJoining, supervision } = runtime.core.options;
  return { path, acceptsJoining: acceptJoining, hasTemplate: supervision.template !== null };
}

/** Whether the id is a value or a key anywhere in the data. */
function contains(data: unknown, id: string, seen: Set<unknown>): boolean {
  if (typeof data === "string" || typeof data === "number") return String(data) === id;
  if (typeof data !== "object" || data === null || seen.has(data)) return false;
  seen.add(data);
  return Object.entries(data).some(([key, value]) => key !== "type" && (key === id || contains(value, id, seen)));
}
