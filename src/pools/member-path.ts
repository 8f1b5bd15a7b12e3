/** Ids for members of pools. */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { assertPath } from "../tree/protocol/path.js";

const HOST_LENGTH_MAX = 40;

/**
 * A path in a pool that no other process has: the name of this machine or pod, and a random ending. Any other id that is new
 * at each start will do as well.
 *
 * @throws InvalidPathError
 *
 * @example
 * ```ts
 * const transport = await connectNats({ servers: "nats://localhost:4222", tree: "prod" });
 * const member = createNode({ path: memberPath("shop.orders"), transport, commands }); // shop.orders.web-1-3fa85f64
 * ```
 */
export function memberPath(poolPath: string): string {
  assertPath("poolPath", poolPath);
  const host = hostname()
    .replace(/\..*/, "")
    .replaceAll(/[^\w-]/g, "-")
    .slice(-HOST_LENGTH_MAX);
  return `${poolPath}.${host}-${randomBytes(4).toString("hex")}`;
}
