/**
 * What a supervisor needs of the NATS clients and their types do not offer. Each of these does nothing where a client has
 * no such member: then what its comment says takes as long as the client takes.
 */

interface PooledServer {
  /** Host and port. */
  readonly listen: string;
  /** The cluster has announced it. The client forgets such a server when the announcements end. */
  gossiped: boolean;
}

/** The servers that the client dials in turn. */
interface ServerPool {
  /** Returns the client's own array. */
  getServers?(): PooledServer[];
}

interface ClientInternals {
  readonly options?: { readonly ignoreAuthErrorAbort?: boolean; readonly servers?: string | readonly string[] };
  readonly protocol?: {
    readonly servers?: ServerPool;
    /** There while a handshake is under way. */
    readonly connectError?: (error: Error) => void;
    readonly lastError?: Error;
    readonly sendSubscriptions?: () => void;
    readonly transport?: { readonly isClosed?: boolean; readonly socket?: { destroy?: () => void } };
  };
}

/**
 * Before it dials again, the client waits until a stale socket has taken what it was given; if the socket's buffers are
 * full, that is until TCP gives up after a quarter of an hour. Destroying the socket ends this wait.
 */
export function destroySocket(connection: object): void {
  (connection as ClientInternals).protocol?.transport?.socket?.destroy?.();
}

/**
 * Ends a handshake whose socket has closed: a server that dies between its greeting and its first PONG leaves the client
 * waiting for that PONG as long as a whole attempt to connect may take, five seconds, or twenty by its defaults.
 */
export function endDeadHandshake(connection: object): void {
  const { protocol } = connection as ClientInternals;
  // A next attempt may have begun already, on a socket that lives.
  if (protocol?.transport?.isClosed === true) protocol.connectError?.(new Error("the server closed the connection"));
}

/** Puts back the listed servers that were down at the first connection: the client drops those, and never dials them again. */
export function restoreListedServers(connection: object): void {
  const { options, protocol } = connection as ClientInternals;
  const pool = protocol?.servers;
  if (pool?.getServers === undefined || options?.servers === undefined) return;
  const dialled = pool.getServers();
  // A second pool parses the addresses as the client does.
  const Pool = pool.constructor as new (addresses: readonly string[]) => Required<ServerPool>;
  for (const listed of new Pool([options.servers].flat()).getServers()) {
    const known = dialled.find(({ listen }) => listen === listed.listen);
    if (known === undefined) dialled.push(listed);
    else known.gossiped = false;
  }
}

/** Sends all subscriptions of the connection again. The server ignores those that it already has. */
export function resendSubscriptions(connection: object): void {
  (connection as ClientInternals).protocol?.sendSubscriptions?.();
}

/** Whether the client closes the connection when its credentials are rejected twice, as it does by default. */
export function givesUpOnCredentials(connection: object): boolean {
  return (connection as ClientInternals).options?.ignoreAuthErrorAbort === false;
}

/** The server's latest error. The statuses of version 2 carry only a code, which is the same for most errors. */
export function lastErrorOf(connection: object): Error | undefined {
  return (connection as ClientInternals).protocol?.lastError;
}

/** Both clients' status iterators can be stopped from outside. */
export function stopIteration(statuses: object): void {
  if ("stop" in statuses && typeof statuses.stop === "function") statuses.stop();
}
