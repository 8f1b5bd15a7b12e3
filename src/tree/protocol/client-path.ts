/** Where clients stand: `<root>._clients.<name>.<instance>`. No node may have a path there. */
import { InvalidPathError } from "../../base/errors.js";

export const CLIENTS_ID = "_clients";

const AMONG_CLIENTS = /^[^.]+\._clients(?:\.|$)/;

/** The path below which the clients of a root stand. */
export function clientsPath(root: string): string {
  return `${root}.${CLIENTS_ID}`;
}

/** Whether it is `clientsPath` of some root, or below that. */
export function isAmongClients(path: string): boolean {
  return AMONG_CLIENTS.test(path);
}

/**
 * The name of the client at a path; null for a node, and for a caller who is not known.
 *
 * @example
 * ```ts
 * createNode({ path: "shop", transport: memoryTransport(), authorize: ({ caller }) => clientName(caller) !== "guest" });
 * ```
 */
export function clientName(path: string | null): string | null {
  return path !== null && isAmongClients(path) ? (path.split(".")[2] ?? null) : null;
}

/** @throws InvalidPathError for the path or id of a node that has the id of the clients in it */
export function assertNotReserved(field: string, path: string): void {
  if (!path.includes(CLIENTS_ID) || !path.split(".").includes(CLIENTS_ID)) return;
  throw new InvalidPathError(field, path, `without the id ${CLIENTS_ID}, which is reserved for clients`);
}
