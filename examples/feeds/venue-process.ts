// A venue in a process of its own. It uses NATS if its parent does, and otherwise the channel to its parent.
import { createNode, runChild } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { venue } from "./venue.js";

const { FEEDS_URL: url = "", FEEDS_SERVERS: servers, FEEDS_TREE: tree } = process.env;
const nats = servers && tree ? await connectNats({ servers, tree }) : undefined;
await runChild(({ path, transport }) => createNode({ path, transport: nats ?? transport, ...venue(url) }));
await nats?.close();
