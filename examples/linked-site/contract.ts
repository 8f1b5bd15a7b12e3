// The declarations that site.ts and office.ts share.
import { operation, task } from "fractal-tree/app";

export const sale = task("sale", operation<{ cents: number }, void>());
export const refund = task("refund", operation<{ cents: number }, string>());
export const nats = { servers: process.env["NATS_URL"] ?? "127.0.0.1:4222", tree: "hq" };
