/** A child in a thread or process of its own that does what its test tells it to. It runs the built package. */
import { writeFileSync } from "node:fs";
import { resourceLimits } from "node:worker_threads";
import { createNode, DependencyDownError, HandlerError, memoryTransport, runChild, workerThread } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";

/** @type {Promise<never>} */
const never = new Promise(() => {});

// It misbehaves before it can be told how: by its arguments.
const early = process.argv[2];
if (early === "throws at the top") throw new Error("the top level threw");
if (early === "exits at the top") process.exit(7);
if (early === "has nothing to run with") process.exit(75);
if (early === "keeps a handle at the top" || early === "calls late") setInterval(() => {}, 1_000);
if (early === "calls late") {
  const closed = new Promise((resolve) => process.once("disconnect", () => setTimeout(resolve, 0)));
  process.send?.("here");
  await closed;
}
if (early === "never runs a child") setInterval(() => {}, 1_000);
else await runChild(build, early === "takes the usual time" ? {} : { exitTimeoutMs: 300 });

/** @param {import("fractal-tree").ChildContext} context */
async function build({ path, id, generation, transport, args, data }) {
  const { misbehaviour, pidFile } = data ?? {};
  if (pidFile !== undefined) writeFileSync(pidFile, String(process.pid));
  if (misbehaviour === "fails to build") fail("no configuration", "NO_CONFIGURATION");
  if (misbehaviour === "lacks a dependency") throw new DependencyDownError("the database is away");
  if (misbehaviour === "lacks a licence") throw new HandlerError("NO_LICENCE", { details: { days: 0 } });
  if (misbehaviour === "tells the unspeakable") throw new HandlerError("ODD", { details: { at: () => {} } });
  // Nobody listens at the first port.
  if (misbehaviour === "finds no server") await connectNats({ servers: "127.0.0.1:1", tree: "test" });
  if (misbehaviour === "builds something else") return createNode({ path: `${path}.else`, transport });
  if (misbehaviour === "keeps a handle" || misbehaviour === "never builds") setInterval(() => {}, 1_000);
  if (misbehaviour === "never builds") await never;
  const other = createNode({ path: "other", transport: memoryTransport() });
  if (misbehaviour === "fails beside another node") throw new Error("no configuration");
  const node = createNode({
    path,
    transport,
    commands: {
      boots: () => [other.boot, node.boot],
      thread: async () => {
        await node.startChild({ id: "thread", start: workerThread(new URL(import.meta.url)) });
        return node.command("thread", "boots");
      },
      who: () => ({ path, id, generation, args, data, pid: process.pid }),
      limits: () => ({ ...resourceLimits }),
      echo: (/** @type {string} */ input) => input,
      exit: (/** @type {number} */ code) => process.exit(code),
      throwLater: () => void setTimeout(() => fail("it threw", "ODD"), 0),
      rejectLater: () => void (async () => fail("it rejected"))(),
      stop: () => void node.stop(),
      fail: (/** @type {boolean} */ dependencyDown) =>
        node.fail("it failed", { dependencyDown, code: "NO_LICENCE", details: { days: 0 } }),
    },
  });
  if (misbehaviour === "fails to open") node.onStart("database", () => fail("wrong password"));
  if (misbehaviour === "closes slowly") {
    node.onStop("database", async () => {
      await new Promise((resolve) => setTimeout(resolve, 100));
      writeFileSync(pidFile, "closed");
    });
  }
  if (misbehaviour === "ignores the stop") node.shutdownTree = () => never;
  return node;
}

/**
 * @param {string} message
 * @param {string} [code]
 */
function fail(message, code) {
  throw Object.assign(new Error(message), code !== undefined && { code });
}
