// What the server and the workers share.
import { contract, operation } from "fractal-tree";

export const WORKERS = "console.workers";

export const program = contract("program", 1, { run: operation<undefined, AsyncIterable<string>>() });
