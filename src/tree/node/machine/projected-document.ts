/**
 * Gives a node's children the result of `machineOptions.document`, but only when that has changed. Otherwise each step of
 * the machine would send a message to each child.
 *
 * The result is one document for all children, or a function that makes one for each. Undefined, from either, leaves the
 * children what they have.
 */
import { digestOf } from "../../../base/digest.js";
import { encodeKept } from "../../protocol/payload.js";
import { KEEP_DOCUMENT } from "../routing/child-documents.js";
import type { NodeRuntime } from "../runtime.js";
import { synchronous } from "./synchronous-result.js";

type DocumentOf = (id: string) => unknown;

/** What was published last. `digests` has what each child was given, and null where it was given nothing. */
type Published =
  | { readonly kind: "shared"; readonly digest: string }
  | { readonly kind: "own"; readonly digests: Map<string, string | null> };

export class ProjectedDocument {
  readonly #runtime: NodeRuntime;
  readonly #isStopping: (id: string) => boolean;
  #published: Published | null = null;
  #lastShared: unknown = undefined;
  #documentOf: DocumentOf = () => undefined;

  /** The user's function is not asked about a child that `isStopping`, because the snapshot no longer describes it. */
  constructor(runtime: NodeRuntime, isStopping: (id: string) => boolean) {
    this.#runtime = runtime;
    this.#isStopping = isStopping;
  }

  /** @throws UnsupportedPayloadError, PayloadTooLargeError, and what the user's function for a child throws */
  follow(result: unknown): void {
    if (typeof result === "function") this.#followOwn(result as DocumentOf);
    else if (result !== undefined && result !== this.#lastShared) this.#followShared(result);
  }

  #followShared(document: unknown): void {
    const digest = this.#digestOf(document);
    const isKnown = this.#published?.kind === "shared" && this.#published.digest === digest;
    if (!isKnown) this.#runtime.work.documents.publish(document);
    this.#published = { kind: "shared", digest };
    this.#lastShared = document;
  }

  /** A child that connects later asks the latest function by itself, so a new child alone is no change. */
  #followOwn(documentOf: DocumentOf): void {
    const before = this.#published?.kind === "own" ? this.#published.digests : null;
    const digests = new Map<string, string | null>();
    const errors: unknown[] = [];
    let isChanged = before === null;
    for (const { id } of this.#runtime.children.all()) {
      const given = before?.get(id);
      const digest = this.#tryDigest(documentOf, id, errors) ?? given ?? null;
      isChanged ||= given !== undefined && digest !== given;
      digests.set(id, digest);
    }
    this.#documentOf = documentOf;
    this.#published = { kind: "own", digests };
    this.#lastShared = undefined;
    if (isChanged) this.#runtime.work.documents.publish((id: string) => this.#give(id));
    if (errors.length > 0) throw errors[0];
  }

  /** `follow` reports the errors. */
  #give(id: string): unknown {
    const digest = this.#tryDigest(this.#documentOf, id, []);
    if (this.#published?.kind === "own") this.#published.digests.set(id, digest);
    return digest === null ? KEEP_DOCUMENT : this.#documentOf(id);
  }

  /** Returns null if the child is to keep its document. */
  #tryDigest(documentOf: DocumentOf, id: string, errors: unknown[]): string | null {
    if (this.#isStopping(id)) return null;
    try {
      const document = synchronous(documentOf(id));
      return document === undefined ? null : this.#digestOf(document);
    } catch (error) {
      errors.push(error);
      return null;
    }
  }

  #digestOf(document: unknown): string {
    return digestOf(this.#runtime.core.fitting(encodeKept(document, "document")));
  }
}
