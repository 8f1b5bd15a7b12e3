/** The setup of `examples/docker` without Docker: its own files, with names of hosts turned into ports of 127.0.0.1. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import { parse } from "yaml";
import { freePorts } from "../support/ports.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

export const docker = (name: string): string => join(import.meta.dirname, "../../examples/docker", name);

interface Service {
  readonly environment: Readonly<Record<string, string>>;
  readonly volumes: readonly string[];
  readonly ports: readonly string[];
  readonly depends_on?: object;
}

/** It begins with a digit, which nats-server takes for a number unless it is quoted. */
export const PASSWORD = "1k5e0123456789abcdef";

export const compose = parse(
  readFileSync(docker("compose.yaml"), "utf8").replaceAll(/\$\{\w+(?::\?.*?)?\}/g, PASSWORD),
  {
    merge: true,
  },
) as {
  readonly services: { readonly "root-1": Service } & Record<string, Service>;
  readonly volumes: object;
};

/** What the roots depend on, healthy, until the end of the test; `env` is that of a root. */
export async function startDependencies() {
  const routePorts = await freePorts(3);
  const servers = await Promise.all(routePorts.map((_, place) => startServer(place, routePorts)));
  const postgres = await startPostgres(await findPostgres());
  onTestFinished(async () => postgres[Symbol.asyncDispose]());
  for (const { monitoringUrl } of servers)
    await expect.poll(async () => (await fetch(`${monitoringUrl}/healthz`)).status).toBe(200);
  const { environment } = compose.services["root-1"];
  const env = {
    ...environment,
    NATS_URL: onLoopback(
      environment["NATS_URL"] ?? "",
      servers.map(({ port }) => port),
    ),
    FRACTAL_TREE_CONFIG: docker("fractal-tree.yaml"),
    FRACTAL_TREE_POSTGRES_URL: postgres.connectionString,
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  return { servers, env, routePorts };
}

async function startServer(place: number, routePorts: readonly number[]): Promise<NatsServer> {
  const data = mkdtempSync(join(tmpdir(), "fractal-tree-compose-"));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const config = readFileSync(docker("nats.conf"), "utf8")
    .replace("port: 6222", `listen: "127.0.0.1:${routePorts[place]}"`)
    .replace("/data", JSON.stringify(data));
  const variables = Object.entries(compose.services[`nats-${place + 1}`]?.environment ?? {});
  const env = Object.fromEntries(variables.map(([name, value]) => [name, onLoopback(value, routePorts)]));
  const server = await startNatsServer({ config, env });
  onTestFinished(() => server.stop());
  return server;
}

function onLoopback(text: string, ports: readonly number[]): string {
  return text.replaceAll(/nats-(\d):\d+/g, (_, number: string) => `127.0.0.1:${ports[Number(number) - 1]}`);
}
