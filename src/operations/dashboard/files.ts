/** The page, and the files that `npm run build` made for it. They are read and compressed when the first browser comes. */
import { createHash } from "node:crypto";
import type { ServerResponse } from "node:http";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { Refusal } from "./guard.js";
import { chooseEncoding } from "./http.js";

const TYPES = new Map([
  ["app.js", "text/javascript; charset=utf-8"],
  ["graph-layout.js", "text/javascript; charset=utf-8"],
  ["later-screens.js", "text/javascript; charset=utf-8"],
  ["app.css", "text/css; charset=utf-8"],
  ["inspector.js", "text/javascript; charset=utf-8"],
  ["inspector.css", "text/css; charset=utf-8"],
  ["icon.svg", "image/svg+xml"],
]);

const loaded = new Map<string, Awaited<ReturnType<typeof load>>>();

export async function sendPage(response: ServerResponse, page: "app" | "inspector" = "app"): Promise<void> {
  const [script, style, icon] = await Promise.all([fileOf(`${page}.js`), fileOf(`${page}.css`), fileOf("icon.svg")]);
  response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end(`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>fractal-tree</title>
<link rel="icon" href="${icon.href}">
<link rel="stylesheet" href="${style.href}">
<script type="module" src="${script.href}"></script>
<body><noscript>The dashboard needs JavaScript.</noscript><div id="app"></div>`);
}

export async function sendFile(name: string, response: ServerResponse): Promise<void> {
  const { type, plain, packed, href } = await fileOf(name);
  const body = chooseEncoding(response, ["gzip"]) ? packed : plain;
  // During a deploy the page may come from another version than its files.
  if (response.req.url?.endsWith(href)) response.setHeader("cache-control", "private, max-age=31536000, immutable");
  response.writeHead(200, { "content-type": type }).end(body);
}

async function fileOf(name: string): ReturnType<typeof load> {
  const file = loaded.get(name) ?? (await load(name));
  loaded.set(name, file);
  return file;
}

async function load(name: string) {
  const type = TYPES.get(name);
  if (type === undefined) throw new Refusal(404, `there is no file '${name}'`);
  const plain = Buffer.from(await textOf(name));
  const href = `?file=${name}&v=${createHash("sha256").update(plain).digest("hex").slice(0, 12)}`;
  return { type, plain, href, packed: await promisify(gzip)(plain, { level: 9 }) };
}

/** The files are a module, so that a bundler includes them. */
async function textOf(name: string): Promise<string> {
  const text = (await import("#dashboard/files.js").catch(() => null))?.files[name];
  if (text === undefined) throw new Refusal(500, `the dashboard's file ${name} was not found: run npm run build`);
  return text;
}
