/** A replica, which declares the poller if it is given a file. */
import { startApp } from "fractal-tree/app";
import { poller } from "./poller.mjs";

const { file, ...options } = JSON.parse(process.argv[2]);
await startApp({
  ...options,
  logger: { debug() {}, info() {}, warn() {}, error() {} },
  children: file ? [poller(file)] : [],
});
process.send("up");
