/** Rewrites symbolic links between the target and a workspace, so that each leads to the corresponding place. */
import { existsSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve } from "node:path";
import { OWN_FOLDER } from "../../../machines/workstreams/requests.js";
import { finalError } from "./file-access.js";
import { followLinks, native, pathWithin, printable } from "./file-system.js";
import type { LinkTranslation } from "./file-tree.js";

export class Links {
  readonly #target: string;
  readonly #workspace: string;
  /** The links that were copied into the workspace, by path. */
  readonly #copied = new Map<string, { readonly original: string; readonly copy: string }>();

  /** Both folders are real paths. */
  constructor(target: string, workspace: string) {
    this.#target = target;
    this.#workspace = workspace;
  }

  /** A link into the target must lead into the workspace. One out of the target must not depend on the workspace's depth. */
  readonly toWorkspace: LinkTranslation = (path, original) => {
    const destination = resolve(this.#target, dirname(path), original);
    const inner = within(this.#target, destination);
    const moved = inner === null ? destination : join(this.#workspace, inner);
    const copy = staysInside(path, original) || (inner === null && isAbsolute(original)) ? original : moved;
    this.#copied.set(path, { original, copy });
    return copy;
  };

  /** @throws WrongStateError for a link into another workspace, which is about to be removed */
  readonly toTarget: LinkTranslation = (path, link) => {
    const copied = this.#copied.get(path);
    if (copied?.copy === link) return copied.original;
    if (staysInside(path, link)) return link;
    const destination = resolve(this.#workspace, dirname(path), link);
    const inner = within(this.#workspace, destination);
    const leadingTo = (place: string): string =>
      isAbsolute(link) ? place : relative(join(this.#target, dirname(path)), place) || ".";
    if (inner !== null) return leadingTo(join(this.#target, inner));
    const isTemporary = within(join(this.#target, OWN_FOLDER), destination) !== null;
    const exists = existsSync(native(destination));
    if (isTemporary && (exists || isAbsolute(link)))
      throw finalError(`the link ${printable(path)} cannot be merged: it leads into ${OWN_FOLDER}, which is temporary`);
    // A relative link that leads nowhere from the workspace was written for the target.
    return exists && !isAbsolute(link) ? leadingTo(destination) : link;
  };
}

/** Whether a link is relative, and never climbs above the top folder. */
function staysInside(path: string, link: string): boolean {
  return !isAbsolute(link) && !/^\.\.(?:[/\\]|$)/.test(join(dirname(path), link));
}

/** The link may spell the folder through other links. */
function within(folder: string, destination: string): string | null {
  return pathWithin(folder, destination) ?? pathWithin(folder, followLinks(destination));
}
