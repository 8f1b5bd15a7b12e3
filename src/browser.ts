/** The public subpath `fractal-tree/browser`: durable actors in a web page. It has no dependency, and also runs on Node. */
export { connectActors } from "./browser/connect-actors.js";
export { ActorClientError } from "./browser/error.js";
export type { ActorClient, ActorClientOptions, ChunkPosition, RemoteActor, RemoteSnapshot } from "./browser/api.js";
