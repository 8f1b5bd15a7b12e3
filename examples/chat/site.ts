/** What any web application has: sessions, static files and a port. Nothing here depends on fractal-tree. */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { fileURLToPath } from "node:url";
import { build, type BuildResult } from "esbuild";
import express, { type Express } from "express";

export interface User {
  readonly id: string;
}

/** A stand-in for your login: a visitor gets a secret cookie, and the user's id is its hash. */
export function userOf(cookies: string | null | undefined): User | null {
  const secret = /(?:^|; )chat=([\w-]{32})(?:;|$)/.exec(cookies ?? "")?.[1];
  return secret === undefined ? null : { id: createHash("sha256").update(secret).digest("hex").slice(0, 24) };
}

export function authenticate(request: Request): User | null {
  return userOf(request.headers.get("cookie"));
}

const PAGE = fileURLToPath(new URL("page/", import.meta.url));

export function createSite(): Express {
  let bundle: Promise<BuildResult<{ write: false }>> | undefined;
  return express()
    .use((_request, response, next) => {
      response.set("content-security-policy", "default-src 'self'; img-src data:; frame-ancestors 'none'");
      next();
    })
    .post("/session", (request, response) => {
      const known = userOf(request.headers.cookie);
      const secret = randomBytes(24).toString("base64url");
      if (known === null) response.cookie("chat", secret, { httpOnly: true, sameSite: "lax", maxAge: 30 * 86_400_000 });
      response.json(known ?? userOf(`chat=${secret}`));
    })
    .get("/main.js", async (_request, response) => {
      bundle ??= build({ entryPoints: [`${PAGE}main.tsx`], bundle: true, minify: true, format: "esm", write: false });
      response.type("js").send((await bundle).outputFiles[0]?.text);
    })
    .use(express.static(PAGE));
}

export async function listen(site: Express): Promise<Server> {
  const { HOST = "127.0.0.1", PORT = "3000" } = process.env;
  const server = createServer(site).listen(Number(PORT), HOST);
  await once(server, "listening");
  console.log(`Open http://${HOST}:${PORT}`);
  return server;
}
