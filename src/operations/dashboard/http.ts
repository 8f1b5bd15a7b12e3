/** Reads requests and writes responses. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { InvalidOptionError, InvalidPathError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { redactSecrets } from "../../base/secrets.js";
import { isGone } from "../observe/gone.js";
import { UnknownOutcomeError } from "../observe/unknown-outcome.js";
import { Refusal } from "./guard.js";
import type { SentFailure } from "./wire.js";

const BODY_MAX_BYTES = 1_048_576;

const BODY_CONSUMED =
  "the web framework read the request body before the dashboard could. In Fastify, mount `board.fastify`; " +
  "in other frameworks, set `request.body` to the parsed body before calling the dashboard";

/** Trusted types make the browser refuse any text as markup, should a screen ever try. */
export const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join("; ");

export function secure(response: ServerResponse, policy = POLICY): void {
  response.setHeader("content-security-policy", policy);
  response.setHeader("cross-origin-resource-policy", "same-origin");
  response.setHeader("x-content-type-options", "nosniff");
  response.setHeader("referrer-policy", "same-origin");
  response.setHeader("cache-control", "no-store");
}

export function queryOf({ url = "" }: IncomingMessage): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(new URLSearchParams(/\?.*/.exec(url)?.[0]));
}

/** The first of the offered encodings that the browser takes; the response is marked with it. */
export function chooseEncoding<Name extends string>(
  response: ServerResponse,
  offered: readonly Name[],
): Name | undefined {
  const taken = String(response.req.headers["accept-encoding"]).split(/\s*,\s*/);
  const chosen = offered.find((name) => taken.includes(name));
  response.setHeader("vary", "accept-encoding");
  if (chosen !== undefined) response.setHeader("content-encoding", chosen);
  return chosen;
}

/** Requires the JSON content type, which a form on another site cannot send. @throws Refusal */
export async function jsonBodyOf(request: IncomingMessage & { readonly body?: unknown }): Promise<unknown> {
  if (!/^application\/json\s*(?:;|$)/i.test(request.headers["content-type"] ?? ""))
    throw new Refusal(415, "the content type must be application/json");
  checkSize(Number(request.headers["content-length"] ?? 0));
  // A middleware such as express.json() may have read it.
  const body = request.readableEnded ? request.body : await bytesOf(request);
  if (body === undefined) throw new Refusal(500, BODY_CONSUMED);
  return typeof body === "string" || Buffer.isBuffer(body) ? parsed("the body", body.toString()) : body;
}

/** Stops at the limit, and leaves the connection open for the answer. */
async function bytesOf(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    checkSize((bytes += chunk.length));
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function checkSize(bytes: number): void {
  if (bytes > BODY_MAX_BYTES) throw new Refusal(413, `the body must be at most ${BODY_MAX_BYTES} bytes, got ${bytes}`);
}

/** @throws Refusal */
export function parsed(name: string, json: string): unknown {
  try {
    return JSON.parse(json);
  } catch (error) {
    // The parser's own message can quote the input.
    const position = /at position \d+/.exec(textOf(error))?.[0];
    throw new Refusal(400, `${name} must be JSON${position === undefined ? "" : `: syntax error ${position}`}`);
  }
}

export function sendJson(response: ServerResponse, value: unknown, status = 200): void {
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(value));
}

export function sendError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) return void response.destroy();
  // To reuse the connection, Node would first read the rest of the body, however long it is.
  const { method, complete, httpVersionMajor } = response.req;
  if (method !== "GET" && !complete && httpVersionMajor === 1) response.setHeader("connection", "close");
  sendJson(response, { error: failureOf(error) }, statusOf(error));
}

export function failureOf(error: unknown): SentFailure {
  const failure = { code: codeOf(error), message: redactSecrets(textOf(error)) };
  if (isGone(error)) return { ...failure, isGone: true };
  return error instanceof UnknownOutcomeError ? { ...failure, outcome: "unknown" } : failure;
}

/** What the tree refuses is no 5xx: proxies replace such answers, or send the request again. */
function statusOf(error: unknown): number {
  if (error instanceof Refusal) return error.status;
  return error instanceof InvalidOptionError || error instanceof InvalidPathError ? 400 : 409;
}
