/** Turns frames into what a terminal needs to show them: the lines that differ from the last frame, and else nothing. */
export type Tone = "plain" | "strong" | "faint" | "warning" | "bad" | "selected";

export interface Line {
  readonly text: string;
  readonly tone: Tone;
}

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

const CSI = "\u001B[";
const WITHOUT_COLORS = { plain: 0, strong: 1, faint: 2, warning: 1, bad: 1, selected: 7 };
const WITH_COLORS = { ...WITHOUT_COLORS, warning: 33, bad: 31 };

/** The alternate screen, no cursor, and no wrapping: wide characters must not push a line into the next. */
export const ENTER_SCREEN = `${CSI}?1049h${CSI}?25l${CSI}?7l`;
export const LEAVE_SCREEN = `${CSI}?7h${CSI}?25h${CSI}?1049l`;

export class Screen {
  readonly #styles: Readonly<Record<Tone, number>>;
  #shown: readonly Line[] = [];

  constructor({ colors }: { readonly colors: boolean }) {
    this.#styles = colors ? WITH_COLORS : WITHOUT_COLORS;
  }

  /** What the terminal shows is not known any more. */
  forget(): void {
    this.#shown = [];
  }

  /** Terminals that know synchronized output show all of it at once. */
  update(frame: readonly Line[]): string {
    const changes = frame.map(({ text, tone }, row) => {
      const shown = this.#shown[row];
      if (shown?.text === text && shown.tone === tone) return "";
      return `${CSI}${row + 1};1H${CSI}2K${CSI}${this.#styles[tone]}m${text}${CSI}0m`;
    });
    this.#shown = frame;
    const output = changes.join("");
    return output === "" ? "" : `${CSI}?2026h${output}${CSI}?2026l`;
  }
}
