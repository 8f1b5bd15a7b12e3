/** Requests to the handler, which is at the page's own address. */
import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import type { ActionName, ActionParams, Done, Read, ReadingName, ReadingParams } from "../../observe/model.js";
import { type ActionEvent, TOKEN_HEADER } from "../wire.js";
import { eventsOf } from "./events.js";
import { judgeToken, token } from "./token.js";

/** When a reading that has not come makes the last one stale. */
const OVERDUE_MS = 4_000;

/** A hidden tab asks for nothing. */
export const isVisible = signal(!document.hidden);
document.addEventListener("visibilitychange", () => (isVisible.value = !document.hidden));

/** Counts actions: everything is read anew after each. */
const acted = signal(0);

export interface Failure {
  readonly message: string;
  /** That of the library's error, such as NOT_HOSTED. */
  readonly code?: string;
  /** Missing when no answer came. */
  readonly status?: number;
  /** Present if an action may take effect all the same. */
  readonly outcome?: "unknown";
  /** Present if the thing that was asked for does not exist. */
  readonly isGone?: true;
}

/** Whether the server does not let this browser in. */
export function isLockout(failure: Failure | null): boolean {
  return failure?.status === 401 || failure?.status === 403;
}

/** @throws Failure */
export async function request(query: Readonly<Record<string, string>>, init: RequestInit): Promise<Response> {
  const sent = token.peek();
  const headers = { [TOKEN_HEADER]: sent, "content-type": "application/json" };
  const url = `${location.origin}${location.pathname}?${new URLSearchParams(query)}`;
  const response = await fetch(url, { ...init, headers }).catch(() => {
    throw new Error("the dashboard's server cannot be reached");
  });
  judgeToken(sent, response);
  if (response.ok) return response;
  const { status } = response;
  if (status === 401 && token.peek() !== sent) return request(query, init);
  const body = (await response.json().catch(() => null)) as { error?: Failure } | null;
  throw Object.assign(new Error(`the server answered with status ${status}`), body?.error, { status });
}

/** What is known of an action that has not ended. */
export type Running = Extract<ActionEvent, { readonly kind: "progress" | "overdue" }>;

/** @throws Failure */
export async function act<Name extends ActionName>(
  name: Name,
  params: ActionParams<Name>,
  onRunning: (news: Running) => void,
): Promise<Done<Name>> {
  const end = await followAction(name, JSON.stringify(params), onRunning).finally(() => (acted.value += 1));
  if (end.kind === "failed") throw Object.assign(new Error(), end.failure);
  return end.done as Done<Name>;
}

async function followAction(name: string, body: string, onRunning: (news: Running) => void) {
  try {
    const response = await request({ act: name, follow: "outcome" }, { method: "POST", body });
    for await (const events of eventsOf<ActionEvent>(response)) {
      for (const event of events) {
        if (event.kind === "done" || event.kind === "failed") return event;
        onRunning(event);
      }
    }
    throw new Error("no answer came");
  } catch (error) {
    // The handler's own errors have a code. A proxy that gives up may have passed the request on.
    const { message, code, status = 500 } = error as Failure;
    if (code !== undefined || status < 500) throw error;
    const unknown = `the outcome of ${name} is unknown, and it may still take effect: ${message}`;
    throw Object.assign(new Error(unknown), { outcome: "unknown" });
  }
}

/** With both a value and a failure, the value is stale. A thing that is gone has no value. */
export interface Live<Value> {
  readonly value?: Value;
  /** When the value came. */
  readonly atMs?: number;
  readonly failure?: Failure | undefined;
  /** The value belongs to earlier parameters, such as the filter before this one. */
  readonly isOutdated?: boolean;
}

/** Reads again and again while the component is on a visible screen, `pauseMs` after each answer. */
export function useReading<Name extends ReadingName>(
  name: Name,
  params: ReadingParams<Name>,
  pauseMs = 1_000,
): Live<Read<Name>> {
  const query = { read: name, params: JSON.stringify(params) };
  const key = name + query.params;
  const [live, setLive] = useState<Live<unknown> & { key: string }>({ key });
  useEffect(() => {
    const left = new AbortController();
    const tell = (news: Live<unknown>): void => {
      if (!left.signal.aborted)
        setLive((old) => ({ ...(old.key === key && !news.failure?.isGone && old), ...news, key }));
    };
    if (isVisible.value) void repeat(() => readOnce(query, tell, left.signal), pauseMs, left.signal);
    return () => left.abort();
  }, [key, pauseMs, isVisible.value, acted.value]);
  return live.key === key ? (live as Live<Read<Name>>) : {};
}

async function readOnce(query: Record<string, string>, tell: (news: Live<unknown>) => void, left: AbortSignal) {
  const overdue = setTimeout(() => tell({ failure: { message: "the answer is overdue" } }), OVERDUE_MS);
  try {
    tell({ value: await (await request(query, { signal: left })).json(), atMs: Date.now(), failure: undefined });
  } catch (error) {
    tell({ failure: error as Failure });
  }
  clearTimeout(overdue);
}

export async function repeat(step: () => Promise<void>, pauseMs: number, until: AbortSignal): Promise<void> {
  while (!until.aborted) {
    await step();
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
