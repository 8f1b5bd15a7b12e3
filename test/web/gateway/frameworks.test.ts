/** What frameworks do to the package: they render pages on a server, bundle routes apart, and run modules again. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { useSelector } from "@xstate/react";
import { build } from "esbuild";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { sharedApp } from "../../../src/app.js";
import * as browser from "../../../src/browser.js";
import * as errors from "../../../src/base/errors.js";
import { actorGateway, expose } from "../../../src/gateway.js";
import { HandlerError } from "../../../src/index.js";
import { ROOT } from "../../package/user-shell.js";
import { scratchFolder } from "../../log/raft/folders.js";
import { eventually } from "../../support/eventually.js";
import { chat, connect, outcomeOf, post, startChats } from "./stage.js";

/** Loads a minified copy of built modules, as a route's bundle has it. */
async function bundledCopy(...modules: readonly string[]) {
  using folder = scratchFolder();
  const outfile = join(folder.path, "route.mjs");
  await build({
    stdin: { contents: modules.map((name) => `export * from "./dist/${name}.js";`).join(""), resolveDir: ROOT },
    banner: { js: 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);' },
    bundle: true,
    minify: true,
    platform: "node",
    format: "esm",
    outfile,
  });
  return await import(outfile);
}

const runProgram = (program: string) =>
  promisify(execFile)(process.execPath, ["--expose-gc", "--input-type=module", "-e", program], { cwd: ROOT });

describe("rendering on a server", () => {
  it("makes no request and starts no timer with a relative URL", () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const client = browser.connectActors("/actors");
    function Page() {
      const actor = useSelector(client.ref("chat", "ann/1", { create: true }), ({ status }) => status);
      const connection = useSelector(client, ({ status }) => status);
      return `${actor}, ${connection}`;
    }
    for (const _ of ["ann", "bob"]) {
      expect([renderToString(createElement(Page)), vi.getTimerCount()]).toEqual(["loading, connecting", 0]);
      vi.advanceTimersByTime(60_000);
    }
  });

  it("starts no timer in a slow render that passes a reference to a child", () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const client = browser.connectActors("http://localhost/actors");
    const Child = ({ actor }: { actor: browser.RemoteActor }) => useSelector(actor, ({ status }) => status);
    function Page() {
      const actor = client.ref("chat", "ann/1");
      vi.advanceTimersByTime(1_000);
      return createElement(Child, { actor });
    }
    expect([renderToString(createElement(Page)), vi.getTimerCount()]).toEqual(["loading", 0]);
  });

  it("rejects a wait that a path without a host can never end", async () => {
    await expect(browser.connectActors("/actors").ref("chat", "1").ready).rejects.toThrow("the URL must have a host");
  });

  it("keeps no reference that was only rendered", async () => {
    const { stdout } = await runProgram(`
      import { connectActors } from "./dist/src/browser.js";
      const client = connectActors("http://localhost/actors");
      const rendered = new WeakRef(client.ref("chat", "1"));
      rendered.deref().getSnapshot();
      await new Promise(setImmediate);
      gc();
      console.log(rendered.deref() === undefined, client.status);`);
    expect(stdout).toBe("true connecting\n");
  });
});

describe("a route that is bundled apart", () => {
  it("recognises every error class with instanceof", async () => {
    const copy = await bundledCopy(
      "modules/src/base/errors",
      "src/browser",
      "modules/src/tree/node/options/handler-error",
    );
    const own = { ...errors, HandlerError, ActorClientError: browser.ActorClientError };
    const classes = Object.entries(own).filter(([, value]) => value.prototype instanceof Error);
    for (const [name, { prototype }] of classes) {
      const error = Object.create(prototype) as object;
      const matched = classes.filter(([other]) => error instanceof copy[other]).map(([other]) => other);
      const expected = classes.filter(([, other]) => Object.prototype.isPrototypeOf.call(other.prototype, error));
      expect([name, matched]).toEqual([name, expected.map(([other]) => other)]);
    }
    class Declined extends HandlerError {}
    expect([new HandlerError("A"), new Declined("A")].map((error) => error instanceof Declined)).toEqual([false, true]);
  });

  it("serves the application's actors with its own gateway", async () => {
    const copy = await bundledCopy("src/gateway");
    await using app = await startChats();
    const kinds = [copy.expose(chat, { allow: () => true, input: () => ({ id: "" }), events: { ask: true } })];
    using gateway = copy.actorGateway(app, { authenticate: () => "ann", kinds });
    const client = connect(gateway, "ann");
    expect((await client.ref("chat", "1", { create: true }).ready).status).toBe("active");
    await expect(client.ref("chat", "2").request({ type: "ask" })).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
  });
});

describe("sharedApp", () => {
  const optionsOf = (name: string) => ({ name, storage: "memory", actors: [chat] });

  it("starts one replica for all modules that declare it, and another after it has ended", async () => {
    const [one, other] = [sharedApp(optionsOf("once")), sharedApp(optionsOf("once"))];
    const [app, same] = await Promise.all([one(), other()]);
    expect(same).toBe(app);
    await app.stop();
    await using next = await one();
    expect([next === app, next.health.ready]).toEqual([false, true]);
  });

  it("restarts with the newest options in development, and its gateway follows", async () => {
    vi.stubEnv("NODE_ENV", "development");
    onTestFinished(() => void vi.unstubAllEnvs());
    using folder = scratchFolder();
    const options = { ...optionsOf("edited"), storage: `file:${folder.path}` };
    const getApp = sharedApp({ ...options, tasks: { greet: () => "old" } });
    const kinds = [expose(chat, { allow: () => true, input: () => ({ id: "" }) })];
    using gateway = actorGateway(getApp, { authenticate: () => "ann", kinds });
    const ref = connect(gateway as never, "ann").ref("chat", "1", { create: true });
    ref.subscribe(() => {});
    await ref.ready;

    sharedApp({ ...options, tasks: { greet: () => "new" } });
    await using app = await getApp();
    expect(await (await app.tasks.create({ type: "greet", input: {} })).result).toBe("new");
    await app.actors.of(chat).send("1", { type: "ring" });
    await eventually(() => expect(ref.getSnapshot().revision).toBe(2));
  });

  it("does not start during a build", async () => {
    vi.stubEnv("NEXT_PHASE", "phase-production-build");
    onTestFinished(() => void vi.unstubAllEnvs());
    await expect(sharedApp(optionsOf("built"))()).rejects.toThrow("does not start during next build");
  });

  it("has its gateway answer 503 while it cannot start", async () => {
    using warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    const getApp = sharedApp({ name: "broken", storage: undefined });
    using gateway = actorGateway(getApp, { authenticate: () => "ann", kinds: [] });
    expect(await outcomeOf(post(gateway as never, "watch", {}))).toBe("503 UNAVAILABLE");
    expect(String(warn.mock.calls[0]?.[0])).toContain("storage must be");
  });

  it.each([
    ["a framework that exits at the signal", 'process.on("SIGTERM", () => process.exit(7));', 7],
    ["a plain exit", 'process.on("SIGTERM", () => process.exit());', 0],
    ["a plain exit after exitCode was set", 'process.exitCode = 3; process.on("SIGTERM", () => process.exit());', 3],
    ["no other listener", "", 143],
  ])("lets a running task finish at SIGTERM, with %s", async (_, framework, code) => {
    const ended = await runProgram(`
      import { sharedApp } from "./dist/src/app.js";
      ${framework}
      async function work({ signal }) {
        process.kill(process.pid, "SIGTERM");
        while (app.health.ready) await new Promise(setImmediate);
        console.log("finished", signal.aborted);
      }
      const app = await sharedApp({ name: "shop", storage: "memory", tasks: { work } })();
      await app.tasks.create({ type: "work", input: {} });`).catch((error: unknown) => error);
    expect({ code: 0, ...(ended as object) }).toMatchObject({ code, stdout: "finished false\n" });
  });

  it("cancels a start that waits for its storage at SIGTERM", async () => {
    using folder = scratchFolder();
    const ended = await runProgram(`
      import { sharedApp } from "./dist/src/app.js";
      const warn = () => process.kill(process.pid, "SIGTERM");
      const logger = { debug() {}, info() {}, warn, error() {} };
      const storage = "postgres://test@/postgres?host=${folder.path}";
      sharedApp({ name: "shop", storage, logger, startTimeoutMs: 600_000 })().catch(() => {});`).catch(
      (error: unknown) => error,
    );
    expect(ended).toMatchObject({ code: 143 });
  });
});
