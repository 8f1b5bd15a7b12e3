/** Requests to the handler, which is at the page's own address. */
import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import type { ActionName, ActionParams, Done, Read, ReadingName, ReadingParams } from "../../observe/model.js";
import { TOKEN_HEADER } from "../wire.js";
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

/** @throws Failure */
export async function act<Name extends ActionName>(name: Name, params: ActionParams<Name>): Promise<Done<Name>> {
  const sent = request({ act: name }, { method: "POST", body: JSON.stringify(params) });
  return (await sent.finally(() => (acted.value += 1))).json() as Promise<Done<Name>>;
}

/** With both a value and a failure, the value is stale. */
export interface Live<Value> {
  readonly value?: Value;
  /** When the value came. */
  readonly atMs?: number;
  readonly failure?: Failure | undefined;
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
      if (!left.signal.aborted) setLive((old) => ({ ...(old.key === key && old), ...news, key }));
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
