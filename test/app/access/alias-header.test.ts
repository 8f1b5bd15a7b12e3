import { expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { startApp } from "../../../src/app.js";
import { createNode, machineAt, sendToNode } from "../../../src/index.js";

it("asks a replica's authorize about an event whose sender claims that its alias is resolved", async () => {
  let tell: (outcome: string) => void;
  const outcome = new Promise<string>((resolve) => (tell = resolve));
  const vault = createMachine({ on: { open: { actions: () => tell("the vault has opened") } } });
  const guest = createMachine({ on: { go: { actions: sendToNode("shop.vault", { type: "open" }) } } });
  const telemetry = { begin: () => ({ meta: { "ft-alias": "x" } }) };
  const authorize = ({ path }: { path: string }): boolean => {
    if (path === "shop.vault") tell("the rule was asked");
    return path !== "shop.vault";
  };
  const app = await startApp({
    name: "shop",
    storage: "memory",
    logger: "silent",
    children: [
      { id: "guest", start: ({ path, transport }) => createNode({ path, transport, machine: guest, telemetry }) },
    ],
    parts: {
      node: { authorize },
      root: {
        children: [{ id: "vault", start: ({ path, transport }) => createNode({ path, transport, machine: vault }) }],
      },
    },
  });
  onTestFinished(() => app.stop());
  await machineAt(app.node, `${app.node.path}.guest`).send({ type: "go" });
  expect(await outcome).toBe("the rule was asked");
});
