/** The page of `fractal-tree inspect`: it hands the server's events to the inspector in its frame, and to no other origin. */
import type { InspectionNews } from "../inspector/inspection.js";
import { type Failure, isLockout, request } from "./api.js";
import { eventsOf } from "./events.js";
import "./theme.css";
import "./inspector.css";

const RETRY_MS = 1_000;

const line = Object.assign(document.createElement("p"), { role: "status" });
const frame = Object.assign(document.createElement("iframe"), { title: "Stately's inspector" });
let following = new AbortController();

document.querySelector("#app")?.append(line, frame);
addEventListener("message", ({ source, origin, data }: MessageEvent<{ type?: unknown } | null>) => {
  if (source !== frame.contentWindow || origin !== new URL(frame.src).origin || data?.type !== "@statelyai.connected")
    return;
  following.abort();
  const { signal } = (following = new AbortController());
  follow(origin, signal).catch((error: Failure) => signal.aborted || retry(error));
});
load().catch(retry);

/** Each stream begins with all actors, so the inspector begins anew with it. */
async function load(): Promise<void> {
  frame.src = (await (await request({ read: "frame" }, {})).json()) as string;
  say(`Waiting for ${frame.src}. Without internet, fractal-tree dashboard shows each node's statechart and messages.`);
}

async function follow(origin: string, signal: AbortSignal): Promise<void> {
  for await (const rounds of eventsOf<InspectionNews>(await request({ follow: "actors" }, { signal }))) {
    for (const { events, status } of rounds) {
      for (const event of events) frame.contentWindow?.postMessage(event, origin);
      say(status);
    }
  }
}

function retry(failure: Failure): void {
  if (isLockout(failure)) frame.src = "about:blank";
  say(`Not live: ${failure.message}`);
  setTimeout(() => void load().catch(retry), RETRY_MS);
}

function say(text: string): void {
  if (line.textContent !== text) line.textContent = text;
}
