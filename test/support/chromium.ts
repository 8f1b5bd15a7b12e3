/** A real Chromium without a window: from `CHROMIUM`, from the `PATH`, or unpacked from Debian's package. */
import { type Browser, chromium } from "playwright-core";
import { PATIENCE_MS } from "./patience.js";
import { requiredProgram } from "./required-programs.js";

export async function startChromium(): Promise<Browser> {
  const executablePath = await requiredProgram("Chromium");
  return chromium.launch({ executablePath, timeout: PATIENCE_MS, args: ["--disable-gpu", "--disable-lcd-text"] });
}
