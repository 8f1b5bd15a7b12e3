/** Reads the built `.d.ts` files: what they declare, with docstrings, and where each name comes from. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Comment, type Node, parseSync, type Span } from "oxc-parser";

export interface Documented {
  readonly name: string;
  readonly signature: string;
  /** The docstring without its stars. */
  readonly doc: string;
}

export interface Declaration extends Documented {
  readonly kind: string;
  readonly file: TypesFile;
  /** Of an interface or a class; its signature ends before them. */
  readonly members: readonly Documented[];
  /** The members of the object types that a type alias is made of. Its signature contains them. */
  readonly inlineMembers: readonly Documented[];
}

const KINDS: Readonly<Record<string, string>> = {
  TSDeclareFunction: "Functions",
  ClassDeclaration: "Classes",
  VariableDeclaration: "Constants",
  TSInterfaceDeclaration: "Types",
  TSTypeAliasDeclaration: "Types",
};

const files = new Map<string, TypesFile>();

function typesFile(path: string): TypesFile {
  if (!files.has(path)) files.set(path, new TypesFile(path));
  return files.get(path) as TypesFile;
}

/** The package's entry points by the name that users import, such as `fractal-tree/app`. */
export function entryPoints(root: string): ReadonlyMap<string, TypesFile> {
  const manifest = readFileSync(join(root, "package.json"), "utf8");
  const { name, exports } = JSON.parse(manifest) as { name: string; exports: Record<string, { types?: string }> };
  const entries = new Map<string, TypesFile>();
  for (const [subpath, { types }] of Object.entries(exports))
    if (types !== undefined) entries.set(name + subpath.slice(1), typesFile(join(root, types)));
  return entries;
}

export class TypesFile {
  readonly exported = new Set<string>();
  readonly path: string;
  readonly #text: string;
  readonly #comments: readonly Comment[];
  readonly #own = new Map<string, Declaration>();
  /** What it imports or exports from other files of the package. */
  readonly #foreign = new Map<string, { readonly path: string; readonly name: string }>();

  constructor(path: string) {
    this.path = path;
    this.#text = readFileSync(path, "utf8");
    const { program, comments, errors } = parseSync(path, this.#text);
    if (errors.length > 0) throw new Error(`${path}: ${errors[0]?.message}`);
    this.#comments = comments;
    for (const statement of program.body) this.#read(statement);
  }

  /** What a name means in this file; undefined for what the package does not declare. */
  find(name: string): Declaration | undefined {
    const foreign = this.#foreign.get(name);
    return foreign === undefined ? this.#own.get(name) : typesFile(foreign.path).find(foreign.name);
  }

  #read(statement: Node): void {
    if (statement.type !== "ImportDeclaration" && statement.type !== "ExportNamedDeclaration")
      return this.#declare(statement, statement);
    if ("declaration" in statement && statement.declaration !== null) {
      this.exported.add(declaredName(statement.declaration));
      return this.#declare(statement.declaration, statement);
    }
    const from = statement.source?.value ?? "";
    const path = join(dirname(this.path), from.replace(/\.js$/, ".d.ts"));
    for (const specifier of statement.specifiers) {
      const here = nameOf("exported" in specifier ? specifier.exported : specifier.local);
      const name = nameOf("imported" in specifier ? specifier.imported : specifier.local);
      if ("exported" in specifier) this.exported.add(here);
      if (from.startsWith(".")) this.#foreign.set(here, { path, name });
    }
  }

  /** Overloads, and further declarations of an interface, add to what is there. */
  #declare(node: Node, statement: Span): void {
    const [name, kind] = [declaredName(node), KINDS[node.type]];
    if (kind === undefined) return;
    const body = node.type === "TSInterfaceDeclaration" || node.type === "ClassDeclaration" ? node.body : null;
    const head = this.#text.slice(node.start, body?.start ?? node.end).replace(/^declare /, "");
    const before = this.#own.get(name);
    const members = (body?.body ?? []).map((member) => this.#member(member)).filter((each) => each.name !== "#private");
    const inlineMembers = inlineMembersOf(node).map((member) => this.#member(member));
    if (node.type === "TSInterfaceDeclaration" && before?.signature === head.trim()) {
      this.#own.set(name, { ...before, members: withOverloads(before.members, members) });
      return;
    }
    const [signature, doc] = [
      `${before?.signature ?? ""}\n${head}`,
      `${before?.doc ?? ""}\n\n${this.#docOf(statement)}`,
    ];
    this.#own.set(name, {
      name,
      kind,
      file: this,
      members,
      inlineMembers,
      signature: signature.trim(),
      doc: doc.trim(),
    });
  }

  #member(member: Node): Documented {
    const name = "key" in member ? this.#text.slice(member.key.start, member.key.end).replaceAll('"', "") : "()";
    const signature = this.#text.slice(member.start, member.end).replaceAll(/^readonly |;$|(?<=\n) {4}/g, "");
    return { name, signature, doc: this.#docOf(member) };
  }

  #docOf({ start }: Span): string {
    const comment = this.#comments.findLast(({ end }) => end <= start);
    if (comment === undefined || this.#text.slice(comment.end, start).trim() !== "") return "";
    return comment.value.replaceAll(/^ *\* ?/gm, "").trim();
  }
}

function inlineMembersOf(node: Node): readonly Node[] {
  if (node.type === "TSTypeAliasDeclaration" || node.type === "TSParenthesizedType")
    return inlineMembersOf(node.typeAnnotation);
  if (node.type === "TSUnionType" || node.type === "TSIntersectionType") return node.types.flatMap(inlineMembersOf);
  return node.type === "TSTypeLiteral" ? node.members : [];
}

function declaredName(node: Node): string {
  const named = node.type === "VariableDeclaration" ? node.declarations[0] : node;
  return named !== undefined && "id" in named && named.id?.type === "Identifier" ? named.id.name : "";
}

function nameOf(name: { readonly name: string } | { readonly value: string }): string {
  return "name" in name ? name.name : name.value;
}

/** Puts each added member after the members of its name, or at the end. */
function withOverloads(members: readonly Documented[], added: readonly Documented[]): readonly Documented[] {
  const all = [...members, ...added];
  const placeOf = ({ name }: Documented): number => all.findIndex((each) => each.name === name);
  return all.toSorted((one, other) => placeOf(one) - placeOf(other));
}
