/** One socket.io server on the PostgreSQL adapter. */
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { openSocketIo } from "../peers/socket-io.js";
import { BEAT, IN_FLIGHT, rateOf } from "./load.js";

const VIEW = { value: "online", context: { place: "r0", beats: 1 }, status: "active", tags: [] };

const { connectionString } = programInput() as { readonly connectionString: string };
const server = await openSocketIo(connectionString, VIEW);

const methods = {
  connect: (): Promise<string[]> => server.connect(IN_FLIGHT),
  untilTwoServers: (): Promise<void> => server.untilTwoServers(),
  rateToClients: (ids: readonly string[], forMs: number): Promise<number> =>
    rateOf(ids, forMs, (id) => server.askClient(id, BEAT)),
  rateToServer: (ids: readonly string[], forMs: number): Promise<number> =>
    rateOf(ids, forMs, () => server.askServer(BEAT)),
};

export type SocketIoProcess = typeof methods;

serveParent(methods);
