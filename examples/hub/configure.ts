// Writes hub.conf, the configuration of a fleet's central NATS server, with users for head office and the site s17.
// Set HQ_PASSWORD and S17_PASSWORD. The addresses suit a trial on one machine: see docs/guides/fleet.md.
import { writeFileSync } from "node:fs";
import { natsPermissions } from "fractal-tree/nats";

const users = [
  { user: "hq", password: process.env["HQ_PASSWORD"], permissions: natsPermissions("hq", { tree: "fleet" }) },
  {
    user: "s17",
    password: process.env["S17_PASSWORD"],
    allowed_connection_types: ["LEAFNODE"],
    permissions: natsPermissions("hq.s17", { tree: "fleet", subtree: true, confined: true }),
  },
];
if (users.some(({ password }) => !password)) throw new Error("Set HQ_PASSWORD and S17_PASSWORD");
const config = { listen: "127.0.0.1:4222", leafnodes: { listen: "127.0.0.1:7422" }, authorization: { users } };
writeFileSync("hub.conf", JSON.stringify(config, null, 2), { mode: 0o600 });
