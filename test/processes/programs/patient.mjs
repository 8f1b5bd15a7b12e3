/** A supervisor whose child asks for a minute to stop. It answers `warnings` with what it has logged. */
import { createNode, runChild } from "fractal-tree";

const warnings = [];
const logger = { debug() {}, info() {}, error() {}, warn: (_, message) => warnings.push(message) };
const start = ({ path, transport }) => createNode({ path, transport });
const children = [{ id: "pdf", start, shutdown: 60_000 }];
await runChild(({ path, transport }) =>
  createNode({ path, transport, logger, children, commands: { warnings: () => warnings } }),
);
