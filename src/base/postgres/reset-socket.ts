/**
 * Closes the socket of a statement that was given up, so that the statement cannot arrive later.
 *
 * After an ordinary close, the kernel keeps retransmitting unacknowledged bytes for over a minute. If the network returns
 * meanwhile, the server runs the statement long after its retry, and may store the same work twice. A TCP reset discards
 * those bytes. It cannot recall bytes that a proxy has already accepted.
 */
import { Socket } from "node:net";
import { propertyOf } from "../mishaps.js";

export function resetSocket(socket: Socket): void {
  const tcp = isTls(socket) ? propertyOf(socket, "_parent") : socket;
  if (canReset(tcp)) tcp.resetAndDestroy();
  socket.destroy();
}

/** A Unix socket has no remote address, nor has a socket that is still connecting. Node.js cannot reset an ended one. */
function canReset(socket: unknown): socket is Socket {
  if (!(socket instanceof Socket) || isTls(socket)) return false;
  return socket.writable && socket.remoteAddress !== undefined;
}

function isTls(socket: Socket): boolean {
  return propertyOf(socket, "encrypted") === true;
}
