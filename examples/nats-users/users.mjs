/**
 * Prints a NATS server's configuration, with TLS and one user for each kind of process. It needs the files of
 * `certificates.sh`, and the variables `ROOT_PASSWORD`, `ORDERS_PASSWORD` and `CLI_PASSWORD`. See docs/operations/nats.md.
 */
import { resolve } from "node:path";
import { clientPermissions, natsPermissions } from "fractal-tree/nats";

const tree = "shop";
const needs = {
  root: natsPermissions("shop", { tree, pools: ["orders"], logs: ["shop"], inboxPrefix: "_ROOT" }),
  orders: natsPermissions("shop.orders", { tree, members: true }),
  cli: clientPermissions({ tree, root: "shop", name: "cli" }),
};
const users = Object.entries(needs).map(([user, permissions]) => {
  const password = process.env[`${user.toUpperCase()}_PASSWORD`];
  if (!password) throw new Error(`${user} has no password`);
  return { user, password, permissions };
});
const tls = { cert_file: resolve("server.pem"), key_file: resolve("server.key"), ca_file: resolve("ca.pem") };

console.log("tls", JSON.stringify({ ...tls, verify: true, timeout: 30 }, null, 2));
console.log("authorization", JSON.stringify({ users, timeout: 30 }, null, 2));
