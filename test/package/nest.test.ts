/** The files of examples/nestjs, in a project from the template of `nest new` that has installed the tarball. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { sectionOf } from "../support/manual.js";
import { ENV, pack, runAsUser, temporaryFolder, type TemporaryFolder } from "./user-shell.js";

const EXAMPLE = join(import.meta.dirname, "../../examples/nestjs");
const TEMPLATE = "package/dist/lib/application/files/ts";
/** The tools of a new project that neither the compiler nor Jest needs. */
const UNUSED = /eslint|prettier|supertest|^(globals|ts-loader|ts-node|@nestjs\/(cli|schematics))$/;
const LIMIT_MS = 900_000;
const SLOWLY = { timeout: 300_000 };

const SPEC = `import { Test } from "@nestjs/testing";
import { AppModule } from "../src/app.module.js";
import { Database } from "../src/database.module.js";
import { Receipts } from "../src/receipts.service.js";

it("finishes a running task at close", async () => {
  const nest = await (await Test.createTestingModule({ imports: [AppModule] }).compile()).init();
  const database = nest.get(Database);
  await nest.get(Receipts).send("o-17");
  await database.isSaving;
  await nest.close();
  expect(database.saved).toEqual(["o-17"]);
}, ${SLOWLY.timeout});`;

const OTHER_FILES = {
  "src/database.module.ts": `import { Controller, Inject, Injectable, Module, Post } from "@nestjs/common";
  import type { App } from "fractal-tree/app";
  import { APP } from "./replica.module.js";

  /** Its write lasts until the replica has begun to stop. */
  @Injectable()
  export class Database {
    readonly saved: string[] = [];
    private begin = () => {};
    readonly isSaving = new Promise<void>((resolve) => (this.begin = resolve));
    private isClosed = false;
    constructor(@Inject(APP) private readonly app: App) {}
    async saveReceipt(order: string) {
      this.begin();
      while (this.app.health.ready) await new Promise((resolve) => setTimeout(resolve, 10));
      if (this.isClosed) throw new Error("the pool is closed");
      this.saved.push(order);
    }
    onModuleDestroy() {
      this.isClosed = true;
      process.stdout.write("closed after saving " + this.saved.join() + "\\n");
    }
  }

  @Controller()
  class Orders {
    constructor(@Inject(APP) private readonly app: App, private readonly database: Database) {}
    @Post("order")
    async order() {
      await this.app.tasks.create({ type: "receipt", input: "o-17" });
      await this.database.isSaving;
    }
    @Post("late")
    async late() {
      const signalled = new Promise((resolve) => process.once("SIGTERM", resolve));
      console.log("request open");
      await signalled;
      await this.app.store.put("late", true);
    }
  }

  @Module({ providers: [Database], controllers: [Orders], exports: [Database] })
  export class DatabaseModule {}`,
  "src/receipts.spec.ts": SPEC,
  "test/receipts.e2e-spec.ts": SPEC,
};

let parent: TemporaryFolder;
let folder: string;

async function editJson(file: string, edit: (content: Record<string, object>) => object): Promise<void> {
  const content = JSON.parse(await readFile(join(folder, file), "utf8")) as Record<string, object>;
  await writeFile(join(folder, file), JSON.stringify(edit(content)));
}

/** Fills in the template as `nest new --strict` does, which saves installing Nest's CLI. */
async function createProject(): Promise<void> {
  const { stdout } = await runAsUser(parent.folder, "npm", "pack", "--silent", "@nestjs/schematics@11");
  await runAsUser(parent.folder, "tar", "xzf", stdout.trim(), TEMPLATE);
  await rename(join(parent.folder, TEMPLATE), folder);
  for (const file of ["package.json", "tsconfig.json"]) {
    const template = await readFile(join(folder, file), "utf8");
    const filled = template.replaceAll("<%= strict %>", "true").replace("<%= version %>", "0.0.1");
    await writeFile(join(folder, file), filled.replaceAll(/<%= \w+ %>/g, "shop"));
  }
  await editJson("package.json", (content) => {
    const used = Object.entries(content["devDependencies"] ?? {}).filter(([name]) => !UNUSED.test(name));
    return { ...content, devDependencies: Object.fromEntries(used) };
  });
}

async function followGuide(): Promise<void> {
  await cp(EXAMPLE, folder, { recursive: true });
  const main = await readFile(join(folder, "src/main.ts"), "utf8");
  const onLoopback = main.replace("process.env.PORT ?? 3000)", '0, "127.0.0.1"); console.log(await nest.getUrl())');
  await writeFile(join(folder, "src/main.ts"), onLoopback);
  const guide = sectionOf("guides/setup.md", "NestJS");
  const settings = JSON.parse(/```json\n(.*?)```/s.exec(guide)?.[1] ?? "") as object;
  await editJson("package.json", (content) => ({ ...content, jest: { ...content["jest"], ...settings } }));
  await editJson("test/jest-e2e.json", (content) => ({ ...content, ...settings }));
}

function run(storage: string, ...args: readonly string[]) {
  const child = spawn(process.execPath, args, { cwd: folder, env: { ...ENV, NO_COLOR: "1", DATABASE_URL: storage } });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (output += bytes.toString()));
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  const prints = (text: string) => expect.poll(() => output, SLOWLY).toContain(text);
  return { child, closed, prints, output: () => output };
}

async function serve(storage = "memory") {
  const server = run(storage, "dist/main.js");
  await server.prints("http://127.0.0.1:");
  const url = /http:\/\/127\.0\.0\.1:\d+/.exec(server.output())?.[0] ?? "";
  return { ...server, post: (path: string) => fetch(`${url}/${path}`, { method: "POST" }) };
}

beforeAll(async () => {
  parent = await temporaryFolder();
  folder = join(parent.folder, "shop");
  const { filename } = await pack(parent.folder);
  await createProject();
  await runAsUser(folder, "npm", "install", "--no-audit", "--no-fund", `../${filename}`, "@swc/jest", "@swc/core");
  await followGuide();
  for (const [file, text] of Object.entries(OTHER_FILES)) await writeFile(join(folder, file), text);
  await runAsUser(folder, process.execPath, "node_modules/typescript/bin/tsc", "-p", "tsconfig.build.json");
}, LIMIT_MS);

afterAll(() => parent?.[Symbol.asyncDispose](), LIMIT_MS);

it("answers requests, then finishes tasks, and then destroys providers at SIGTERM", SLOWLY, async () => {
  const server = await serve();
  expect((await server.post("order")).status).toBe(201);
  const late = server.post("late");
  await server.prints("request open");
  server.child.kill("SIGTERM");
  expect((await late).status).toBe(201);
  expect(await server.closed, server.output()).toEqual([0, null]);
  expect(server.output()).toContain("closed after saving o-17");
  expect(server.output()).toContain("LOG [fractal-tree]");
});

it("exits with code 1 if the replica fails", SLOWLY, async () => {
  const data = join(folder, "data");
  const server = await serve(`file:${data}`);
  await rm(data, { recursive: true });
  await server.post("order").catch(() => {});
  expect(await server.closed, server.output()).toEqual([1, null]);
});

it("exits with code 1 and the reason if the start fails", SLOWLY, async () => {
  const server = run("nowhere", "dist/main.js");
  expect(await server.closed, server.output()).toEqual([1, null]);
  expect(server.output()).toContain("storage must be");
});

it.for(["package.json", "test/jest-e2e.json"])("passes a test with the Jest settings in %s", SLOWLY, async (config) => {
  const jest = run("memory", "node_modules/jest/bin/jest.js", "--runInBand", "receipts", "--config", config);
  expect(await jest.closed, jest.output()).toEqual([0, null]);
});
