/**
 * Gives a node's children the result of `machineOptions.document`, but only when that has changed. Otherwise each step of
 * the machine would send a message to each child.
 *
 * The result is one document for all children, or a function that makes one for each. Undefined, from either, leaves the
 * children what they have.
 *
 * A document is compared with a copy of the last one, which is much faster than encoding and hashing it, and also finds a
 * change in place. Only a document that is too large to keep, or is not plain JSON, is encoded each time. Even that comparison
 * would slow each step if a shared document is large. So while that stays the same object, it is compared only at intervals,
 * until the machine has shown that it changes documents in place.
 */
import { digestOf } from "../base/digest.js";
import { copyIfSmall } from "../tree/protocol/payloads/payload-copy.js";
import { encodeKept } from "../tree/protocol/payloads/payload.js";
import type { EncodedDocument } from "../tree/node/routing/child-documents.js";
import type { NodeRuntime } from "../tree/node/runtime.js";
import { isPlain } from "./listed/equal-args.js";
import { synchronous } from "./synchronous-result.js";

/** The children share this size for their copies, as `copyIfSmall` estimates it. */
const COPIES_BYTES_MAX = 128 * 1_024 * 1_024;

/** A shared document of this size is compared at each step. */
const SMALL_BYTES_MAX = 4_096;
const COMPARE_INTERVAL_MS = 100;

type DocumentOf = (id: string) => unknown;

interface OwnDocument {
  readonly digest: string;
  readonly copy: { readonly document: unknown } | undefined;
}

interface SharedDocument extends OwnDocument {
  readonly kind: "shared";
  /** The user's object. */
  readonly original: unknown;
  readonly bytes: number;
  comparedAtMs: number;
}

/** What was published last. `given` has what each child was given, and null where it was given nothing. */
type Published = SharedDocument | { readonly kind: "own"; readonly given: Map<string, OwnDocument | null> };

export class ProjectedDocument {
  readonly #runtime: NodeRuntime;
  readonly #isStopping: (id: string) => boolean;
  readonly #schedule: () => void;
  #published: Published | null = null;
  #isComparisonDue = false;
  #changesInPlace = false;
  #documentOf: DocumentOf = () => undefined;

  /**
   * The user's function is not asked about a child that `isStopping`, because the snapshot no longer describes it.
   * `schedule` asks for another call of `follow`.
   */
  constructor(runtime: NodeRuntime, isStopping: (id: string) => boolean, schedule: () => void) {
    this.#schedule = schedule;
    this.#runtime = runtime;
    this.#isStopping = isStopping;
  }

  /** @throws UnsupportedPayloadError, PayloadTooLargeError, and what the user's function for a child throws */
  follow(result: unknown): void {
    if (typeof result === "function") this.#followOwn(result as DocumentOf);
    else if (result !== undefined && !this.#seemsUnchanged(result)) this.#followShared(result);
  }

  /** As `follow`, but publishes own documents only if one of these children's has changed, and makes no others. */
  followFor(ids: readonly string[], result: unknown): void {
    if (typeof result !== "function") return this.follow(result);
    const before = this.#given;
    this.#documentOf = result as DocumentOf;
    const isChanged = (id: string): boolean => {
      const known = before?.get(id);
      // A child that was given nothing yet asks the latest function by itself.
      if (known === undefined) return false;
      const latest = this.#tryMake(id, known, []);
      return latest !== null && latest.digest !== known?.digest;
    };
    if (before !== null && !ids.some(isChanged)) return;
    this.#published = { kind: "own", given: before ?? new Map() };
    this.#runtime.work.documents.publishEncoded((id) => this.#give(id));
  }

  #seemsUnchanged(document: unknown): boolean {
    const { core } = this.#runtime;
    const shared = this.#published;
    if (shared?.kind !== "shared" || shared.original !== document) return false;
    const mayWait = shared.bytes > SMALL_BYTES_MAX && !this.#changesInPlace;
    const leftMs = mayWait ? shared.comparedAtMs + COMPARE_INTERVAL_MS - core.now() : 0;
    if (leftMs > 0) {
      this.#compareIn(leftMs);
      return true;
    }
    const isEqual = shared.copy !== undefined && isCopyOf(shared.copy.document, document);
    if (isEqual) shared.comparedAtMs = core.now();
    return isEqual;
  }

  #compareIn(delayMs: number): void {
    if (this.#isComparisonDue) return;
    this.#isComparisonDue = true;
    this.#runtime.core.wait(() => {
      this.#isComparisonDue = false;
      this.#schedule();
    }, Math.ceil(delayMs));
  }

  #followShared(document: unknown): void {
    const encoded = this.#encode(document);
    const digest = digestOf(encoded);
    const isKnown = this.#published?.kind === "shared" && this.#published.digest === digest;
    if (!isKnown) this.#runtime.work.documents.publish(document);
    const isKept = this.#published?.kind === "shared" && this.#published.original === document;
    this.#changesInPlace ||= isKept && !isKnown;
    // A function that makes a new object at each step needs no copy.
    const copy = isKept ? copyIfSmall({ document }, COPIES_BYTES_MAX) : undefined;
    const comparedAtMs = this.#runtime.core.now();
    this.#published = { kind: "shared", digest, copy, original: document, bytes: encoded.length, comparedAtMs };
  }

  /** A child that connects later asks the latest function by itself, so a new child alone is no change. */
  #followOwn(documentOf: DocumentOf): void {
    const before = this.#given;
    const given = new Map<string, OwnDocument | null>();
    const errors: unknown[] = [];
    let isChanged = before === null;
    this.#documentOf = documentOf;
    for (const link of this.#runtime.children.all()) {
      const { id } = link;
      const known = before?.get(id);
      // A long list has thousands of children that have yet to start.
      if (known === undefined && link.isAwaited && !link.isOpen) continue;
      const latest = this.#tryMake(id, known, errors) ?? known ?? null;
      isChanged ||= known !== undefined && latest?.digest !== known?.digest;
      given.set(id, latest);
    }
    this.#published = { kind: "own", given };
    if (isChanged) this.#runtime.work.documents.publishEncoded((id) => this.#give(id));
    if (errors.length > 0) throw errors[0];
  }

  get #given(): Map<string, OwnDocument | null> | null {
    return this.#published?.kind === "own" ? this.#published.given : null;
  }

  /** `follow` reports the errors. A copy is encoded only if the child lacks the document. */
  #give(id: string): EncodedDocument | null {
    const latest = this.#tryMake(id, this.#given?.get(id), []);
    this.#given?.set(id, latest);
    if (latest === null) return null;
    const { digest, copy } = latest;
    if (copy !== undefined) return { digest, encode: () => this.#encode(copy.document) };
    const bytes = this.#encode(this.#documentOf(id));
    return { digest, encode: () => bytes };
  }

  /** Returns null if the child is to keep its document. */
  #tryMake(id: string, known: OwnDocument | null | undefined, errors: unknown[]): OwnDocument | null {
    if (this.#isStopping(id)) return null;
    try {
      const document = synchronous(this.#documentOf(id));
      if (document === undefined) return null;
      if (known?.copy !== undefined && isCopyOf(known.copy.document, document)) return known;
      const digest = digestOf(this.#encode(document));
      return { digest, copy: copyIfSmall({ document }, COPIES_BYTES_MAX / this.#runtime.children.size) };
    } catch (error) {
      errors.push(error);
      return null;
    }
  }

  #encode(document: unknown): Uint8Array {
    return this.#runtime.core.fitting(encodeKept(document, "document"));
  }
}

/** Whether the value would be encoded as the copy is, which is plain JSON without undefined fields. */
function isCopyOf(copy: unknown, value: unknown): boolean {
  if (Array.isArray(copy))
    return Array.isArray(value) && copy.length === value.length && copy.every((part, at) => isCopyOf(part, value[at]));
  if (!isPlain(copy) || !isPlain(value)) return copy === value;
  const keys = Object.keys(copy);
  let count = 0;
  for (const key of Object.keys(value)) {
    const part = value[key];
    if (part === undefined) continue;
    if (key !== keys[count] || !isCopyOf(copy[key], part)) return false;
    count++;
  }
  return count === keys.length;
}
