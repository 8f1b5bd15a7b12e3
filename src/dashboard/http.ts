/** Reads requests and writes responses. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { InvalidOptionError, InvalidPathError } from "../errors.js";
import { codeOf, textOf } from "../mishaps.js";
import { Refusal } from "./guard.js";

const BODY_MAX_BYTES = 1_048_576;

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

/** No form of another site can send this type. @throws Refusal */
export async function jsonBodyOf(request: IncomingMessage & { readonly body?: unknown }): Promise<unknown> {
  if (!/^application\/json\s*(?:;|$)/i.test(request.headers["content-type"] ?? ""))
    throw new Refusal(415, "the content type must be application/json");
  // A middleware such as express.json() may have read it.
  const body = request.readableEnded ? request.body : await bytesOf(request);
  return typeof body === "string" || Buffer.isBuffer(body) ? parsed("the body", body.toString()) : body;
}

async function bytesOf(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= BODY_MAX_BYTES) chunks.push(chunk);
  }
  if (bytes > BODY_MAX_BYTES) throw new Refusal(413, `the body must be at most ${BODY_MAX_BYTES} bytes, got ${bytes}`);
  return Buffer.concat(chunks);
}

/** @throws Refusal */
export function parsed(name: string, json: string): unknown {
  try {
    return JSON.parse(json);
  } catch (error) {
    throw new Refusal(400, `${name} must be JSON: ${textOf(error)}`);
  }
}

export function sendJson(response: ServerResponse, value: unknown, status = 200): void {
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(value));
}

export function sendError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) response.destroy();
  else sendJson(response, { error: { code: codeOf(error), message: textOf(error) } }, statusOf(error));
}

/** What the tree refuses is no 5xx: proxies replace such answers, or send the request again. */
function statusOf(error: unknown): number {
  if (error instanceof Refusal) return error.status;
  return error instanceof InvalidOptionError || error instanceof InvalidPathError ? 400 : 409;
}
