/** Prints one line for each _area_, a folder directly under `test`, once all of its files have run. */
import { relative, sep } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { DefaultReporter, type Reporter, type TestModule, type TestSpecification, type Vitest } from "vitest/node";

interface Area {
  filesLeft: number;
  readonly modules: TestModule[];
}

const NAME_WIDTH = 14;

class AreaReporter extends DefaultReporter {
  readonly #areas = new Map<string, Area>();

  override onInit(vitest: Vitest): void {
    for (const stream of [process.stdout, process.stderr]) if (!stream.isTTY) removeColours(stream);
    super.onInit(vitest);
  }

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    super.onTestRunStart(specifications);
    this.#areas.clear();
    for (const { moduleId } of specifications) this.#areaOf(moduleId).filesLeft++;
  }

  /** A file that has failed is named at once. */
  protected override printTestModule(module: TestModule): void {
    if (!module.ok()) super.printTestModule(module);
    const area = this.#areaOf(module.moduleId);
    area.modules.push(module);
    area.filesLeft--;
    if (area.filesLeft === 0) this.log(lineOf(this.#nameOf(module.moduleId), area.modules));
  }

  #nameOf(file: string): string {
    const [top = "", folder = top] = relative(this.ctx.config.root, file).split(sep).slice(0, -1);
    return top === "test" ? folder : top;
  }

  #areaOf(file: string): Area {
    const name = this.#nameOf(file);
    const area = this.#areas.get(name) ?? { filesLeft: 0, modules: [] };
    this.#areas.set(name, area);
    return area;
  }
}

/** Vitest writes colours to files and pipes too. `NO_COLOR` would also reach the programs that the tests start. */
function removeColours(stream: NodeJS.WriteStream): void {
  const write = stream.write.bind(stream) as (chunk: unknown, ...rest: unknown[]) => boolean;
  stream.write = (chunk: unknown, ...rest: unknown[]): boolean =>
    write(typeof chunk === "string" ? stripVTControlCharacters(chunk) : chunk, ...rest);
}

function lineOf(name: string, modules: readonly TestModule[]): string {
  const states = modules.flatMap((module) => [...module.children.allTests()]).map((test) => test.result().state);
  const counts = (["passed", "failed", "skipped"] as const).flatMap((state) => {
    const count = states.filter((each) => each === state).length;
    return count === 0 ? [] : [`${count} ${state}`];
  });
  const mark = modules.every((module) => module.ok()) ? "ok  " : "FAIL";
  return `${mark} ${name.padEnd(NAME_WIDTH)} ${counts.join(", ")}`;
}

export function areaReporter(): Reporter {
  return new AreaReporter();
}
