/**
 * The programs that were written against one release: its examples, and the TypeScript blocks of its manual. One run of
 * the compiler checks them against this build and emits them.
 */
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { globSync } from "tinyglobby";
import { inject } from "vitest";
import { type CodeBlock, codeBlocksIn } from "../../docs/site/code-blocks.js";
import { ROOT } from "../package/user-shell.js";

const run = promisify(execFile);

export class ReleasedPrograms {
  readonly release: string;
  /** Where the programs run, with the bundle of this build. A page's blocks are in a folder that is named like the page. */
  readonly compiled: string;
  readonly #sources: string;
  #typeErrors: Promise<string> | undefined;

  private constructor(release: string, parent: string) {
    this.release = release;
    this.compiled = join(inject("programs"), "released-programs", release);
    this.#sources = join(parent, release);
  }

  /** `parent` must lie in this package and outside node_modules, so that imports of "fractal-tree" find this build. */
  static async unpack(release: string, parent: string): Promise<ReleasedPrograms> {
    const programs = new ReleasedPrograms(release, parent);
    const sources = programs.#sources;
    mkdirSync(sources);
    await run("tar", ["-xzf", join(ROOT, `test/versions/${release}-programs.tgz`), "-C", sources]);
    for (const page of programs.pages) programs.#saveBlocks(page);
    return programs;
  }

  /** The pages of the manual, without `.md`. */
  get pages(): readonly string[] {
    return this.files("README.md", "docs/**/*.md").map((page) => page.slice(0, -".md".length));
  }

  files(...patterns: readonly string[]): readonly string[] {
    return globSync(patterns, { cwd: this.#sources }).toSorted();
  }

  blocksOf(page: string): readonly CodeBlock[] {
    return codeBlocksIn(this.#read(`${page}.md`));
  }

  /** Resolves with the compiler's errors. The programs are emitted in spite of them, and only once. */
  compile(): Promise<string> {
    this.#typeErrors ??= this.#compile();
    return this.#typeErrors;
  }

  async #compile(): Promise<string> {
    cpSync(join(this.#sources, "examples"), join(this.compiled, "examples"), { recursive: true });
    const compilerOptions = {
      lib: ["es2024", "esnext.disposable", "dom"],
      jsx: "react-jsx",
      moduleDetection: "force",
      noUnusedLocals: false,
      noUnusedParameters: false,
      noEmit: false,
      rootDir: ".",
      outDir: this.compiled,
    };
    const exclude = ["examples/nestjs", "examples/nextjs"]; // Their frameworks are not installed here.
    const config = { extends: join(ROOT, "tsconfig.json"), compilerOptions, include: ["."], exclude };
    writeFileSync(join(this.#sources, "tsconfig.json"), JSON.stringify(config));
    return run(process.execPath, [join(ROOT, "node_modules/typescript/bin/tsc"), "--pretty", "false"], {
      cwd: this.#sources,
    }).then(
      () => "",
      (error: Error & { readonly stdout?: string }) => error.stdout || error.message,
    );
  }

  #saveBlocks(page: string): void {
    const folder = join(this.#sources, page);
    mkdirSync(folder, { recursive: true });
    for (const block of this.blocksOf(page).filter(({ language }) => language === "ts")) {
      const isTaken = existsSync(join(folder, fileOf(block)));
      // The manual runs its programs with tsx. Here they are compiled, and so is a module that they start by its URL.
      const code = block.code.replaceAll(/(?<=\.m?)ts(?=", import\.meta\.url)/g, "js");
      writeFileSync(join(folder, fileOf(isTaken ? { ...block, file: null } : block)), code);
    }
  }

  #read(file: string): string {
    return readFileSync(join(this.#sources, file), "utf8");
  }
}

export function fileOf({ file, line }: CodeBlock): string {
  return file ?? `line-${line}.ts`;
}
