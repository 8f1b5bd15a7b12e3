/** The keys that work on every screen, and the theme that one of them switches. */
import { effect } from "@preact/signals";
import { dialog, Dialog, DialogButtons } from "./parts/controls.js";
import { Facts } from "./parts/layout.js";
import { href } from "./router.js";
import { numberedScreens } from "./screens.js";
import { stored } from "./stored.js";

const HELP = {
  "/": "Filter",
  "j, k": "Next row, previous row",
  Enter: "Open the row",
  "←, →": "Fold and unfold in the tree; move through a chart",
  "g, G": "First and last row of the tree",
  t: "Dark or light",
  Esc: "Leave a field or a dialog",
};

const KEYS: Readonly<Record<string, () => void>> = {
  "/": () => document.querySelector<HTMLElement>("[type=search]")?.focus(),
  "?": showKeys,
  t: switchTheme,
  j: () => focusRow(1),
  k: () => focusRow(-1),
};

/** Empty for that of the system. */
const theme = stored("theme");
effect(() => void (document.documentElement.dataset["theme"] = theme.value));

export function switchTheme(): void {
  const isDark = theme.value === "" ? matchMedia("(prefers-color-scheme: dark)").matches : theme.value === "dark";
  theme.value = isDark ? "light" : "dark";
}

export function showKeys(): void {
  dialog.value = (
    <Dialog title="Keys">
      <Facts of={{ [`1 to ${numberedScreens().length}`]: "Go to a screen", ...HELP }} />
      <DialogButtons />
    </Dialog>
  );
}

export function onKey(event: KeyboardEvent): void {
  const target = event.target as HTMLElement;
  if (
    event.defaultPrevented ||
    event.ctrlKey ||
    event.metaKey ||
    event.altKey ||
    document.querySelector("dialog[open]")
  )
    return;
  const inField: typeof KEYS = {
    Escape: () => target.blur(),
    ...(target.matches("[type=search]") && { Enter: () => focusRow(1) }),
  };
  const screens = Object.fromEntries(
    numberedScreens().map((name, place) => [place + 1, () => location.assign(href(name))]),
  );
  const run = (target.matches("input, textarea, select") ? inField : { ...screens, ...KEYS })[event.key];
  if (run === undefined) return;
  event.preventDefault();
  run();
}

function focusRow(step: number): void {
  const links = Array.from(document.querySelectorAll("tbody tr, .concern, .branch, .kind, .trend, .queue"), (row) =>
    row.querySelector<HTMLElement>("a, button:enabled"),
  );
  const stops = [document.querySelector<HTMLElement>("[role=treegrid]"), ...links].filter((stop) => stop !== null);
  stops[Math.max(0, stops.indexOf(document.activeElement as HTMLElement) + step)]?.focus();
}
