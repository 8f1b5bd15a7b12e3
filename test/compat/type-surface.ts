/**
 * The exported values and types of a built checkout, as the type checker sees them.
 *
 * A place is an entry point, an export and a way into its type: `./services tasks () .create (0)`. The steps are `.member`,
 * `?member` (it may be omitted), `(0)` (an argument), `()` (the result), `[]` (an element or awaited value), and `=literal`.
 * Places never mention inner type names or files, so those are free to change.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { API, type Checker, SignatureKind, SymbolFlags, type Type } from "typescript/unstable/sync";

/** The steps that lead on from a place, with the types that each arrives at. */
type Steps = Map<string, Type[]>;

const DEPTH_MAX = 4;
const CONTAINER = /^(?:Promise|PromiseLike|(?:Readonly)?(?:Array|Set|Map)|(?:Async)?Iterable(?:Iterator)?)$/;

export class TypeSurface implements Disposable {
  readonly #api = new API({});
  readonly #checker: Checker;
  readonly #exports = new Map<string, Type[]>();
  /** Types that have an export of their own, and are listed only there. */
  readonly #exported = new Set<number>();
  readonly #exportedAliases = new Set<number>();
  readonly #steps = new Map<number, Steps>();
  readonly #ownFiles: string;

  constructor(checkout: string) {
    const manifest = readFileSync(join(checkout, "package.json"), "utf8");
    const { exports } = JSON.parse(manifest) as { exports: Record<string, { types?: string }> };
    const entries = Object.entries(exports).flatMap(([name, { types }]) =>
      types === undefined ? [] : [{ name, file: join(checkout, types) }],
    );
    const project = this.#open(entries.map(({ file }) => file));
    this.#checker = project.checker;
    this.#ownFiles = join(checkout, "dist").toLowerCase();
    for (const { name, file } of entries) {
      const source = project.program.getSourceFile(file);
      const module = source && this.#checker.getSymbolAtLocation(source);
      if (module === undefined) throw new Error(`${file} is missing: run npm run build`);
      for (const symbol of this.#checker.getExportsOfModule(module)) {
        const target = symbol.flags & SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol;
        const value = target.flags & SymbolFlags.Value ? this.#checker.getTypeOfSymbol(target) : undefined;
        if (value !== undefined) this.#exports.set(`${name} ${symbol.name}`, [value]);
        if (!(target.flags & SymbolFlags.Type)) continue;
        const type = this.#checker.getDeclaredTypeOfSymbol(target);
        this.#exports.set(`${name} type:${symbol.name}`, [type]);
        if (!type.isIntrinsicType()) this.#exported.add(type.id);
        this.#exportedAliases.add(target.id);
      }
    }
  }

  /** Every place with its steps, down to the types that have an export of their own. */
  *list(): Iterable<readonly [place: string, steps: readonly string[]]> {
    for (const [place, types] of this.#exports) yield* this.#list(place, types, 0);
  }

  /** The steps that lead on from a place; undefined if there is no such place. */
  stepsAt(place: string): readonly string[] | undefined {
    const [entry, name, ...way] = place.split(" ");
    let types = this.#exports.get(`${entry} ${name}`);
    for (const step of way) types = types && this.#stepsOf(types).get(step);
    return types && [...this.#stepsOf(types).keys()];
  }

  [Symbol.dispose](): void {
    this.#api.close();
  }

  #open(files: readonly string[]) {
    const folder = mkdtempSync(join(tmpdir(), "fractal-tree-surface-"));
    const config = join(folder, "tsconfig.json");
    const compilerOptions = { module: "nodenext", strict: true, lib: ["esnext", "dom"], types: [] };
    writeFileSync(config, JSON.stringify({ compilerOptions, files }));
    const [project] = this.#api.updateSnapshot({ openProjects: [config] }).getProjects();
    rmSync(folder, { recursive: true });
    if (project === undefined) throw new Error("TypeScript did not open the declarations");
    return project;
  }

  *#list(place: string, types: readonly Type[], depth: number): Iterable<readonly [string, readonly string[]]> {
    const steps = this.#stepsOf(types);
    if (depth === 0 || steps.size > (steps.has("[]") ? 1 : 0)) yield [place, [...steps.keys()]];
    if (depth === DEPTH_MAX) return;
    for (const [step, next] of steps) {
      const inner = next.flatMap((type) => this.#unexportedParts(type));
      if (inner.length > 0) yield* this.#list(`${place} ${step}`, inner, depth + 1);
    }
  }

  #unexportedParts(type: Type, isDefined = false): readonly Type[] {
    const isExported = (each: Type): boolean =>
      this.#exported.has(each.isTypeReference() ? each.getTarget().id : each.id);
    if (isExported(type) || this.#exportedAliases.has(type.getAliasSymbol()?.id ?? -1)) return [];
    if (!type.isUnionType()) return [type];
    // Only once: for a generic union, each call returns another type.
    const defined = isDefined ? type : this.#checker.getNonNullableType(type);
    if (defined !== undefined && defined.id !== type.id) return this.#unexportedParts(defined, true);
    return (type.getTypes() ?? []).filter((each) => !isExported(each));
  }

  #stepsOf(types: readonly Type[]): Steps {
    const all: Steps = new Map();
    for (const type of types) {
      if (!this.#steps.has(type.id)) this.#steps.set(type.id, this.#read(type));
      for (const [step, next] of this.#steps.get(type.id) ?? []) add(all, step, ...next);
    }
    return all;
  }

  #read(type: Type): Steps {
    if (type.isUnionType() || type.isIntersectionType()) return this.#stepsOf(type.getTypes() ?? []);
    const steps: Steps = new Map();
    // Programs compare against words, not against sentences or SQL.
    if (type.isStringLiteralType() && !type.value.includes(" ")) add(steps, `=${encodeURIComponent(type.value)}`);
    if (!type.isObjectType()) return steps;
    if (type.isTypeReference() && CONTAINER.test(type.getSymbol()?.name ?? "")) {
      const [first, second] = this.#checker.getTypeArguments(type);
      add(steps, "[]", type.getSymbol()?.name.endsWith("Map") === true ? second : first);
    } else {
      this.#readMembers(type, steps);
      this.#readSignatures(type, steps);
    }
    return steps;
  }

  #readMembers(type: Type, steps: Steps): void {
    for (const member of this.#checker.getPropertiesOfType(type)) {
      const isOwn = member.declarations.every(({ path }) => path.toLowerCase().startsWith(this.#ownFiles));
      if (!isOwn || !/^(?!__|prototype$)[\w$.-]+$/.test(member.name)) continue;
      add(steps, `.${member.name}`, this.#checker.getTypeOfSymbol(member));
      if (member.flags & SymbolFlags.Optional) add(steps, `?${member.name}`);
    }
  }

  #readSignatures(type: Type, steps: Steps): void {
    for (const kind of [SignatureKind.Call, SignatureKind.Construct]) {
      for (const signature of this.#checker.getSignaturesOfType(type, kind)) {
        add(steps, "()", this.#checker.getReturnTypeOfSignature(signature));
        for (const [place, parameter] of signature.getParameters().entries()) {
          add(steps, `(${place})`, this.#checker.getTypeOfSymbol(parameter));
        }
      }
    }
  }
}

function add(steps: Steps, step: string, ...types: readonly (Type | undefined)[]): void {
  steps.set(step, [...(steps.get(step) ?? []), ...types.filter((type) => type !== undefined)]);
}
