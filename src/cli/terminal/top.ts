/** The model of `top`: keys go in, frames come out. It knows no terminal. */
import { textOf } from "../../base/mishaps.js";
import { parseJsonText } from "../../base/text-input.js";
import { formatCount } from "../format.js";
import { type Action, type Page, Place } from "./page.js";
import type { Line, Size } from "./screen.js";
import { hideSecrets } from "../output.js";
import { withCommands } from "./advice.js";
import { printable } from "./text.js";

export interface TopPort {
  /** By the names that follow `:`. */
  readonly pages: Readonly<Record<string, () => Page>>;
  readonly allowsActions: boolean;
  /** The next frame may differ. */
  changed(): void;
  quit(): void;
}

export const KEYS = [
  ["j k ↓ ↑", "down, up"],
  ["ctrl-f ctrl-b", "a page down, up"],
  ["g G", "first, last"],
  ["enter d", "open the selected item"],
  ["e", "explain why it is waiting"],
  ["esc", "clear the filter, or go back"],
  ["/", "filter by a regular expression; /! for what does not match"],
  [":", "go to a view by the first letters of its name"],
  ["?", "this help; the keys for actions are in the last line"],
  ["q :q ctrl-c", "quit"],
] as const;

const HELP: Page = {
  title: "help",
  head: ["KEY", "MEANING"],
  ids: Object.keys(KEYS),
  problem: "",
  item: (id) => ({ cells: KEYS[Number(id)] ?? [] }),
};

const STEPS: Readonly<Record<string, number>> = {
  j: 1,
  down: 1,
  k: -1,
  up: -1,
  g: -Infinity,
  home: -Infinity,
  G: Infinity,
  end: Infinity,
};
const PAGE_STEPS: Readonly<Record<string, number>> = { "ctrl-f": 1, pagedown: 1, "ctrl-b": -1, pageup: -1 };

/** Lines that are no items: title, head, and the last one. */
const FRAME_LINES = 3;

interface Question {
  readonly action: Action;
  readonly input?: unknown;
}

interface Draft {
  readonly action: Action;
  readonly text: string;
}

export class Top {
  readonly #port: TopPort;
  /** Where Escape leads back to. */
  #trail: Place[] = [];
  #place: Place;
  /** What is being typed, with its `:` or `/`. */
  #typed = "";
  /** What waits for a yes. It stays with the item that was selected when it was asked for. */
  #asked: Question | null = null;
  /** The JSON that is being typed for an action, which is asked about afterwards. */
  #draft: Draft | null = null;
  /** Until the next key. */
  #notice: Line | null = null;
  #height = 1;

  constructor(port: TopPort, first: Page) {
    this.#port = port;
    this.#place = new Place(first);
  }

  async refresh(): Promise<void> {
    await this.#place.page.refresh?.();
    this.#port.changed();
  }

  /** A character, `ctrl-d`, or a name as readline has it: `return`, `escape`, `up`. */
  press(key: string): void {
    this.#notice = null;
    if (key === "ctrl-c") this.#port.quit();
    else if (this.#asked !== null) void this.#answer(this.#asked, key);
    else if (this.#draft !== null) this.#write(this.#draft, key);
    else if (this.#typed === "") this.#browse(key);
    else this.#type(key);
    this.#port.changed();
  }

  frame({ columns, rows }: Size): readonly Line[] {
    this.#height = Math.max(1, rows - FRAME_LINES);
    const table = this.#place.lines(this.#height, columns);
    const empty = Array.from({ length: this.#height + 1 - table.length }, (): Line => ({ text: "", tone: "plain" }));
    const lines = [this.#title(), ...table, ...empty, this.#lastLine(columns)].slice(0, rows);
    // A secret that is cut off at the edge would no longer be recognized.
    return lines.map(({ text, tone }) => ({
      text: printable(hideSecrets(withCommands(text)).slice(0, columns)),
      tone,
    }));
  }

  #title(): Line {
    const { page, filter, ids } = this.#place;
    const titles = [...this.#trail.slice(-2), this.#place].map((place) => place.page.title).join(" > ");
    const parts = [`${titles} [${formatCount(ids.length)}]`, filter && `/${filter}`, page.problem];
    return { text: parts.filter(Boolean).join("  "), tone: page.problem === "" ? "strong" : "bad" };
  }

  #lastLine(columns: number): Line {
    if (this.#asked !== null) return { text: `${this.#asked.action.name}? y/n`, tone: "warning" };
    if (this.#draft !== null)
      return (
        this.#notice ?? {
          text: `${this.#draft.action.name}, with JSON: ${this.#draft.text}_`.slice(-columns),
          tone: "plain",
        }
      );
    if (this.#typed.startsWith(":"))
      return { text: `${this.#typed}_  ${this.#views(this.#typed).join(" ")}`, tone: "plain" };
    if (this.#typed !== "") return { text: `${this.#typed}_`, tone: "plain" };
    const actions = (this.#place.selected?.actions ?? []).map(({ key, name }) => `${key} ${name}`);
    const hints = ["? help", ": views", "/ filter", ...(this.#port.allowsActions ? actions : ["read-only"])];
    return this.#notice ?? { text: hints.join("  "), tone: "faint" };
  }

  #browse(key: string): void {
    const step = STEPS[key] ?? (PAGE_STEPS[key] ?? 0) * this.#height;
    if (step !== 0) this.#place.move(step);
    else if (key === ":" || key === "/") this.#typed = key;
    else if (key === "return" || key === "d") this.#enter(this.#place.selected?.open?.());
    else if (key === "e") this.#enter(this.#place.selected?.explain?.());
    else if (key === "?") this.#enter(HELP);
    else if (key === "escape") this.#back();
    else if (key === "q") this.#port.quit();
    else this.#ask(key);
  }

  #type(key: string): void {
    const typed = this.#typed;
    this.#typed = key === "return" || key === "escape" ? "" : edited(typed, key);
    if (typed.startsWith("/")) this.#place.filter = (key === "return" ? typed : this.#typed).slice(1);
    else if (key === "return") this.#go(typed);
  }

  #views(typed: string): readonly string[] {
    return [...Object.keys(this.#port.pages), "quit"].filter((name) => name.startsWith(typed.slice(1)));
  }

  #go(typed: string): void {
    const [name] = this.#views(typed);
    if (name === "quit" || typed === ":q") return this.#port.quit();
    if (name === undefined)
      return this.#tell(`there is no view ${typed}; there are ${this.#views(":").join(", ")}`, "bad");
    this.#enter(this.#port.pages[name]?.());
    this.#trail = [];
  }

  #enter(page: Page | undefined): void {
    if (page === undefined || page === this.#place.page) return;
    this.#trail.push(this.#place);
    this.#place = new Place(page);
    void this.refresh();
  }

  #back(): void {
    if (this.#place.filter === "") this.#place = this.#trail.pop() ?? this.#place;
    else this.#place.filter = "";
  }

  #ask(key: string): void {
    const { selected } = this.#place;
    const action = selected?.actions?.find((each) => each.key === key);
    if (selected === undefined || action === undefined) return;
    if (!this.#port.allowsActions)
      return this.#tell(`read-only: start with --allow-actions to ${action.name}`, "warning");
    const named = { ...action, name: `${action.name} ${selected.label ?? selected.id}` };
    if (action.takesInput === true) this.#draft = { action: named, text: "" };
    else this.#asked = { action: named };
  }

  /** What is no JSON stays, to be mended. */
  #write({ action, text }: Draft, key: string): void {
    this.#draft = key === "escape" ? null : { action, text: edited(text, key) };
    if (key !== "return") return;
    try {
      this.#asked = { action, input: text === "" ? undefined : parseJsonText(text) };
      this.#draft = null;
    } catch (error) {
      this.#tell(`the input must be JSON: ${textOf(error)}`, "bad");
    }
  }

  async #answer({ action, input }: Question, key: string): Promise<void> {
    this.#asked = null;
    if (key !== "y") return;
    this.#tell(`${action.name}: in progress`, "plain");
    const place = this.#place;
    try {
      const { effect, page } = await action.run(input);
      if (this.#place === place) this.#enter(page);
      this.#tell(`${action.name}: done. ${effect}`, "plain");
    } catch (error) {
      this.#tell(`${action.name}: ${textOf(error)}`, "bad");
    }
    await this.refresh();
  }

  #tell(text: string, tone: Line["tone"]): void {
    this.#notice = { text, tone };
    this.#port.changed();
  }
}

function edited(text: string, key: string): string {
  if (key === "backspace") return text.replace(/.$/u, "");
  return /^.$/u.test(key) ? text + key : text;
}
