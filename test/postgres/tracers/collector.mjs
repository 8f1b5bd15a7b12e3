/**
 * Runs `service.mjs` under one SDK, receives what that exports, and prints it as JSON.
 *
 * Usage: collector.mjs LIMIT_MS SETUP_MODULE DATABASE_URL IDLE_MS, in a network namespace that has only loopback.
 */
import assert from "node:assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { decode } from "./formats.mjs";

assert.deepEqual(Object.keys(networkInterfaces()), ["lo"], "an SDK may run only where it reaches nothing else");

const [limitMs, setup, ...serviceArgs] = process.argv.slice(2);
const report = { spans: [], errors: [], output: "" };

const server = createServer((request, response) => void receive(request, response));
await once(server.listen(0, "127.0.0.1"), "listening");
const address = `127.0.0.1:${server.address().port}`;

const env = {
  OTEL_EXPORTER_OTLP_ENDPOINT: `http://${address}`,
  OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
  OTEL_BSP_SCHEDULE_DELAY: "200",
  OTEL_NODE_RESOURCE_DETECTORS: "none",
  OTEL_METRICS_EXPORTER: "none",
  OTEL_LOGS_EXPORTER: "none",
  SENTRY_DSN: `http://key@${address}/1`,
  DD_TRACE_AGENT_URL: `http://${address}`,
  DD_INSTRUMENTATION_TELEMETRY_ENABLED: "false",
  DD_REMOTE_CONFIGURATION_ENABLED: "false",
  DD_CRASHTRACKING_ENABLED: "false",
  DD_RUNTIME_METRICS_ENABLED: "false",
  DD_TRACE_STARTUP_LOGS: "false",
};
const args = ["--import", setup, join(import.meta.dirname, "service.mjs"), setup, ...serviceArgs];
const service = spawn(process.execPath, args, {
  env,
  timeout: Number(limitMs),
  killSignal: "SIGKILL",
  stdio: ["ignore", "pipe", "pipe"],
});
for (const stream of [service.stdout, service.stderr]) stream.on("data", (text) => (report.output += text));
await once(service, "close");
server.close();
console.log(JSON.stringify(report));

async function receive(request, response) {
  const body = await buffer(request);
  const isCompressed = request.headers["content-encoding"] === "gzip";
  const { spans = [], errors = [] } = decode(request.url, isCompressed ? gunzipSync(body) : body);
  report.spans.push(...spans);
  report.errors.push(...errors);
  response.setHeader("content-type", "application/json").end("{}");
  if (spans.some(({ name }) => name === "idle")) service.kill("SIGKILL");
}
