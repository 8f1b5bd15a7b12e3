/** The public subpath `fractal-tree/browser`: durable actors in a web page. It has no dependency, and also runs on Node. */
export { connectActors } from "./web/browser/connect-actors.js";
export { ActorClientError } from "./web/browser/error.js";
export type { ActorClient, ActorClientOptions, ChunkPosition, RemoteActor, RemoteSnapshot } from "./web/browser/api.js";
