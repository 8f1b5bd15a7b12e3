/** Versions and what is served. Reports carry a number for both: of ten thousand nodes that are alike, one is asked what it means. */
import { formatEpoch } from "../../../machines/node/epoch.js";
import { CommandError } from "../../base/errors.js";
import { rememberLatest } from "../../base/remember-latest.js";
import { inMicrotask } from "../../base/microtask.js";
import { isProfile, PROFILE, type Profile, profileNumber, type ViewEntry } from "../../tree/protocol/view.js";
import { Questions, type QuestionsPort } from "./questions.js";
import type { Rows } from "./rows.js";

export interface ProfilesPort {
  readonly node: QuestionsPort;
  readonly rows: Rows;
  readonly timeoutMs: number;
  /** The first view is not whole before the returned function was called. */
  awaited(): () => void;
}

interface Search {
  /** The nodes that have reported the number; the first is asked next. */
  readonly paths: Set<string>;
  readonly questions: Questions;
  readonly done: () => void;
  attempts: number;
}

const UNKNOWN: Profile = { version: "", serves: [] };
const KNOWN_MAX = 10_000;
/** Nodes that are asked for one number without a pause. */
const PROMPT_ATTEMPTS = 3;

export class Profiles {
  readonly #port: ProfilesPort;
  readonly #known = new Map<number, Profile>();
  readonly #searches = new Map<number, Search>();
  readonly #searchOf = new Map<string, Search>();

  constructor(port: ProfilesPort) {
    this.#port = port;
  }

  /** What is known now. The row is amended when there is more; until then an incarnation keeps what it had. */
  of(path: string, { 2: epoch, 4: number }: ViewEntry): Profile {
    this.forget(path);
    const known = number === 0 ? UNKNOWN : this.#known.get(number);
    if (known !== undefined) return known;
    const search = this.#searches.get(number) ?? this.#begin(number);
    search.paths.add(path);
    this.#searchOf.set(path, search);
    const row = this.#port.rows.byPath.get(path);
    return row !== undefined && row.epoch === formatEpoch(epoch) ? row : UNKNOWN;
  }

  forget(path: string): void {
    this.#searchOf.get(path)?.paths.delete(path);
    this.#searchOf.delete(path);
  }

  close(): void {
    for (const { questions, paths } of this.#searches.values()) {
      questions.stop();
      paths.clear();
    }
  }

  #begin(number: number): Search {
    const questions = new Questions(this.#port.node);
    const search = { paths: new Set<string>(), questions, done: this.#port.awaited(), attempts: 0 };
    this.#searches.set(number, search);
    // Once the rows of this page are there.
    inMicrotask(() => this.#ask(number, search));
    return search;
  }

  #ask(number: number, search: Search): void {
    const { rows, timeoutMs } = this.#port;
    if (search.paths.size === 0) return this.#end(number, search);
    const path = [...search.paths].find((each) => rows.byPath.get(each)?.problem === "" || each === rows.top);
    if (path === undefined) return this.#pause(number, search);
    search.questions.ask({ path, name: PROFILE, timeoutMs, isAnswer: isProfile }, (answer) => {
      if (!(answer instanceof CommandError)) this.#take(path, answer, number, search);
      else if (search.paths.delete(path)) search.paths.add(path);
      const isPrompt = search.paths.size === 0 || ++search.attempts < Math.min(PROMPT_ATTEMPTS, search.paths.size + 1);
      if (isPrompt) this.#ask(number, search);
      else this.#pause(number, search);
    });
  }

  /** One that has changed since its report speaks for itself alone. */
  #take(asked: string, { version, serves }: Profile, number: number, { paths }: Search): void {
    const profile = { version, serves };
    const told = profileNumber(profile);
    rememberLatest(this.#known, told, profile, KNOWN_MAX);
    for (const path of paths) {
      if (told !== number && path !== asked) continue;
      this.forget(path);
      this.#port.rows.amend(path, profile);
    }
  }

  #pause(number: number, search: Search): void {
    search.questions.pause(() => this.#ask(number, search));
    search.done();
  }

  #end(number: number, search: Search): void {
    this.#searches.delete(number);
    search.done();
  }
}
