/** A real Chromium without a window: from `CHROMIUM`, from the `PATH`, or unpacked from Debian's package. */
import { type Browser, chromium } from "playwright-core";
import { PATIENCE_MS } from "./patience.js";
import { requiredProgram } from "./required-programs.js";

/** Chromium reads only the last `--disable-features`, so ours has to repeat those of Playwright 1.66. */
const DISABLED_BY_PLAYWRIGHT = [
  "AvoidUnnecessaryBeforeUnloadCheckSync",
  "DestroyProfileOnBrowserClose",
  "HttpsUpgrades",
  "HttpsFirstBalancedModeAutoEnable",
  "LensOverlay",
  "MediaRouter",
  "PaintHolding",
  "SuppressFullscreenFromUnfocusedView",
  "ThirdPartyStoragePartitioning",
  "AvoidCorsURLLoaderRestartOnRedirect",
  "TcpPortRandomizationWin",
  "OptimizationHints",
  "NetworkTimeServiceQuerying",
  "AimEnabled",
  "PreconnectToSearch",
];

/** Pages that Chromium loads ahead of their use. They take over half the CPU time of its start. */
const PRELOADED_PAGES = ["WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "SpareRendererForSitePerProcess"];

export async function startChromium(): Promise<Browser> {
  const executablePath = await requiredProgram("Chromium");
  const features = [...DISABLED_BY_PLAYWRIGHT, ...PRELOADED_PAGES].join();
  const args = ["--disable-gpu", "--disable-lcd-text", `--disable-features=${features}`];
  return chromium.launch({ executablePath, timeout: PATIENCE_MS, args });
}
