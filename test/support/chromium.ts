/** A real Chromium without a window: from `CHROMIUM`, from the `PATH`, or installed by apt. */
import { type Browser, chromium } from "playwright-core";
import { installed, onPath } from "./debian-package.js";
import { PATIENCE_MS } from "./patience.js";

const NAMES = ["chromium", "google-chrome", "chromium-browser"];
const HOW_TO = "Chromium was not found: install it (Debian: apt-get install chromium), or set CHROMIUM to its path";

export async function startChromium(): Promise<Browser> {
  const find = (): string | undefined => process.env["CHROMIUM"] || NAMES.map(onPath).find(Boolean);
  const executablePath = find() ?? (await installed("chromium", find, HOW_TO));
  return chromium.launch({ executablePath, timeout: PATIENCE_MS, args: ["--disable-gpu", "--disable-lcd-text"] });
}
