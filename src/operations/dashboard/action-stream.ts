/**
 * Reports on an action until its outcome is known. A plain response would be silent meanwhile, and proxies end silent
 * requests. The action goes on if the browser leaves.
 */
import type { ServerResponse } from "node:http";
import type { ActOptions } from "../observe/observer.js";
import { EventSink } from "./event-sink.js";
import { failureOf } from "./http.js";
import type { ActionEvent } from "./wire.js";

/** Some actions report after each item. */
const PROGRESS_PAUSE_MS = 200;

export type Followers = Pick<ActOptions, "onProgress" | "onOverdue">;

export async function streamAction(
  response: ServerResponse,
  act: (followers: Followers) => Promise<unknown>,
): Promise<void> {
  const sink = new EventSink(response);
  const send = (event: ActionEvent): void => void sink.send(event);
  let nextMs = 0;
  const onProgress: Followers["onProgress"] = ({ count, total }) => {
    if (performance.now() < nextMs) return;
    nextMs = performance.now() + PROGRESS_PAUSE_MS;
    send({ kind: "progress", count, total });
  };
  try {
    send({ kind: "done", done: await act({ onProgress, onOverdue: () => send({ kind: "overdue" }) }) });
  } catch (error) {
    send({ kind: "failed", failure: failureOf(error) });
  }
  sink.end();
}
