/**
 * Turns one machine's part of a crash report into a run and its steps, and collects the gaps that those steps meet. The
 * proof at the crash and `replayCrash` both use it, so they take the same step.
 */
import type { AnyActorRef, AnyEventObject } from "xstate";
import { propertyOf, shortened } from "../../../base/mishaps.js";
import { NO_PARENT } from "../../guards/lent-parent.js";
import { portOf } from "../../port.js";
import { type CrashedStep, type CrashReport, type InnerCrash, looksHidden, REST } from "../crash-report.js";
import { badReport, cannotTell } from "./bad-report.js";
import { DataDecoder } from "./data-decoder.js";
import { type RecordedMachine, recordedSnapshot, type RestoredMachine } from "./recorded-snapshot.js";
import { type ReplayedStep, ReplayRun, type RunOptions } from "./replay-run.js";
import { standIn } from "./stand-in.js";

const GAPS_SHOWN_MAX = 5;

export interface ReplayOptions extends Pick<RunOptions, "machine" | "runsActions" | "checks" | "surroundings"> {
  readonly report: CrashReport;
  /** The place of the step in the report's `inner`. Null for the outermost machine. */
  readonly innerPlace: number | null;
  readonly isFromOldest: boolean;
}

export class StepReplay {
  /** The parts that the report lacks and the steps may have used. */
  readonly gaps = new Set<string>();
  readonly crashed: CrashedStep;
  /** Null unless the replay begins at the oldest event. */
  readonly earlier: CrashReport["earlier"];
  readonly #options: ReplayOptions;
  readonly #inner: InnerCrash | undefined;
  /** Begins the names of this machine's places in the report. */
  readonly #prefix: string;
  #hasReadActor = false;

  constructor(options: ReplayOptions) {
    const { report, innerPlace, isFromOldest } = options;
    this.#options = options;
    this.#inner = innerPlace === null ? undefined : report.inner?.[innerPlace];
    this.#prefix = innerPlace === null ? "" : `inner.${innerPlace}.`;
    this.crashed = this.#inner ?? report;
    this.earlier = isFromOldest && innerPlace === null ? report.earlier : null;
  }

  /** @throws WrongStateError if the machine has lost a state; InvalidOptionError */
  begin(): { readonly run: ReplayRun; readonly steps: readonly ReplayedStep[] } {
    const { machine, report, runsActions, checks, surroundings } = this.#options;
    const { start, steps } = this.earlier === null ? this.#lastStep() : this.#fromOldest(this.earlier);
    const restored = start && this.#restored(start);
    const run = new ReplayRun({
      machine,
      start: restored?.snapshot ?? null,
      id: this.#inner?.id ?? (report.runsAs === "actor" ? report.name.slice(report.name.indexOf("/") + 1) : undefined),
      parent: this.#parent(),
      node: this.#node(),
      registered: this.#registered(restored?.registered ?? new Map()),
      maxIterations: report.maxIterations,
      runsActions,
      checks,
      surroundings,
    });
    return { run, steps };
  }

  /** Null if there are none. */
  get gapsText(): string | null {
    if (this.gaps.size === 0) return null;
    const shown = [...this.gaps].slice(0, GAPS_SHOWN_MAX);
    const more = this.gaps.size > shown.length ? ` and ${this.gaps.size - shown.length} more` : "";
    const remedy = this.#hasReadActor
      ? "a replay has no state of other actors, so test this step with testNode or testApp"
      : "put a stand-in at that place of the report";
    return `the report lacks ${shown.join(", ")}${more}; ${remedy}`;
  }

  /** `prefix` leads from the report to the decoded values. */
  newDecoder(prefix: string): DataDecoder {
    return new DataDecoder((place, why) => {
      const name = place.endsWith(`.${REST}`)
        ? `the whole of ${prefix}${place.slice(0, -REST.length - 1)}`
        : prefix + place;
      this.gaps.add(`${shortened(name, 200)} (${why})`);
    });
  }

  #lastStep(): { readonly start: RecordedMachine | null; readonly steps: readonly ReplayedStep[] } {
    const { states, history, children, context } = this.crashed;
    const decoder = this.newDecoder(this.#prefix);
    const steps = [this.#crashingStep(decoder)];
    if (states === null) return { start: null, steps };
    return { start: { states, history, children, context: decoder.decode("context", context) }, steps };
  }

  #fromOldest(earlier: NonNullable<CrashReport["earlier"]>): {
    readonly start: RecordedMachine;
    readonly steps: readonly ReplayedStep[];
  } {
    const decoder = this.newDecoder("earlier.");
    const context = decoder.decode("context", earlier.context);
    const steps = earlier.steps.map(({ atMs, event }, index) => {
      return { atMs, event: this.#eventOf(decoder, `steps.${index}.event`, event) };
    });
    const start = { states: earlier.states, history: [], children: null, context };
    return { start, steps: [...steps, this.#crashingStep(this.newDecoder(""))] };
  }

  #crashingStep(decoder: DataDecoder): ReplayedStep {
    const { atMs, event } = this.crashed;
    return { atMs, eventMs: this.#options.report.eventMs, event: this.#eventOf(decoder, "event", event) };
  }

  #eventOf(decoder: DataDecoder, place: string, json: unknown): AnyEventObject {
    const gapCount = this.gaps.size;
    const event = decoder.decode(place, json);
    if (typeof propertyOf(event, "type") === "string") return event as AnyEventObject;
    if (this.gaps.size > gapCount) throw cannotTell(this.#options.report, this.gapsText as string);
    throw badReport(`its ${this.#prefix}${place} has no type`);
  }

  #restored(start: RecordedMachine): RestoredMachine {
    const { machine, report } = this.#options;
    const restored = recordedSnapshot(machine, start, (id) => this.#actor(id));
    if (typeof restored !== "string") return restored;
    throw cannotTell(report, `the machine no longer has the state ${restored}`);
  }

  #actor(id: string): AnyActorRef {
    const onUse = (): void => {
      this.#hasReadActor = true;
      this.gaps.add(`the state of the actor ${id}`);
    };
    return standIn("actor", { id }, onUse) as AnyActorRef;
  }

  /** The ids of actors deeper in the system are those at the crash, so they do not count for earlier steps. */
  #registered(children: ReadonlyMap<string, AnyActorRef>): RunOptions["registered"] {
    const others = this.earlier === null ? this.#allSystemIds() : [];
    const registered = new Map<string, AnyActorRef | null>(others.map((id) => [id, this.#actor(id)]));
    for (const [id, child] of children) registered.set(id, child);
    if (this.crashed.systemId !== undefined) registered.set(this.crashed.systemId, null);
    return registered;
  }

  /** An inner machine's actors were stopped before its error reached the outermost one. */
  #allSystemIds(): string[] {
    const { systemIds = [], inner = [] } = this.#options.report;
    const outer = inner.slice(0, this.#options.innerPlace ?? 0);
    return [...systemIds, ...outer.flatMap(({ children }) => children.flatMap(([, systemId]) => systemId ?? []))];
  }

  #parent(): RunOptions["parent"] {
    const { runsAs } = this.#options.report;
    if (this.#inner !== undefined) return { ref: this.#actor("parent"), isLent: false };
    if (runsAs === "root") return null;
    return { ref: runsAs === "actor" ? NO_PARENT : portOf("parent", () => {}), isLent: true };
  }

  /** A field that a tool has hidden is a gap only if it is read. */
  #node(): object {
    const { node, runsAs, name } = this.#options.report;
    const fields = Object.entries((node ?? (runsAs === "actor" ? {} : { path: name })) as object);
    const shown = fields.filter(([, value]) => typeof value !== "string" || !looksHidden(value));
    return standIn("node", Object.fromEntries(shown), (key) =>
      this.gaps.add(key === undefined ? "node" : `node.${key}`),
    );
  }
}
