/** The configuration of the NATS servers in production: a cluster of hub servers, and a leaf server at each site. */
import { clientPermissions, type NatsPermissions, natsPermissions } from "fractal-tree/nats";
import { z } from "zod";
import { TREE } from "../contract.js";

const Address = z.string().regex(/^[^\s/@]+:\d+$/, "must be host:port, without a scheme or a login");

/** A hub server's addresses: for head office, for the other hub servers, and for the sites. */
const Hub = z.strictObject({ name: z.string().regex(/^[\w-]+$/), client: Address, route: Address, leaf: Address });
type Hub = z.infer<typeof Hub>;

function haveOwnNames(hubs: readonly Hub[]): boolean {
  return new Set(hubs.map(({ name }) => name)).size === hubs.length;
}

/** The hub servers, and the paths of the TLS files on the machines. A site needs only `caFile`. */
export const Network = z.strictObject({
  hubs: z.array(Hub).min(3).refine(haveOwnNames, "each hub server needs a name of its own"),
  caFile: z.string(),
  certFile: z.string(),
  keyFile: z.string(),
  /** Whether head office runs `createNode` or `startApp`. @default "node" */
  headOffice: z.enum(["node", "application"]).optional(),
});
export type Network = z.infer<typeof Network>;

export const Passwords = z.strictObject({
  hq: z.string(),
  cli: z.string(),
  route: z.string(),
  sites: z.record(z.string(), z.string()),
});
export type Passwords = z.infer<typeof Passwords>;

/** By default, a server keeps its connection to a machine that has lost its power for several minutes. */
const PINGS = { ping_interval: "10s", ping_max: 2 };

/** The seconds that a TLS handshake or a login may take. The defaults are too short for a slow line. */
const TIMEOUT = 30;

export function hubConfig(hub: Hub, network: Network, passwords: Passwords): object {
  const tls = { cert_file: network.certFile, key_file: network.keyFile, ca_file: network.caFile, timeout: TIMEOUT };
  const others = network.hubs.filter(({ name }) => name !== hub.name);
  return {
    server_name: hub.name,
    listen: hub.client,
    ...PINGS,
    tls,
    authorization: { users: usersOf(network, passwords), timeout: TIMEOUT },
    cluster: {
      name: "hub",
      listen: hub.route,
      no_advertise: true,
      tls,
      authorization: { user: "route", password: passwords.route, timeout: TIMEOUT },
      routes: others.map(({ route }) => `nats://route:${encodeURIComponent(passwords.route)}@${route}`),
    },
    leafnodes: { listen: hub.leaf, tls, no_advertise: true, authorization: { timeout: TIMEOUT } },
  };
}

export function siteConfig(id: string, password: string, network: Network): object {
  const urls = network.hubs.map(({ leaf }) => `tls://hq.${id}:${encodeURIComponent(password)}@${leaf}`);
  return {
    server_name: `site-${id}`,
    // The server asks for no password, so only programs on the site's computer may reach it.
    listen: "127.0.0.1:4222",
    ...PINGS,
    leafnodes: { remotes: [{ urls, tls: { ca_file: network.caFile, timeout: TIMEOUT } }] },
  };
}

/** Each replica holds nodes below the root, and calls the other replicas directly. */
function applicationPermissions(tree: string): NatsPermissions {
  const direct = ["hq.replicas", "hq.replicas.*"];
  const nodes = natsPermissions("hq", { tree, subtree: true, direct, directTo: direct });
  // As this client, a starting replica checks that no root of another database runs.
  const check = clientPermissions({ tree, root: "hq", name: "replica" });
  return {
    publish: { allow: [...nodes.publish.allow, ...check.publish.allow] },
    subscribe: { allow: [...nodes.subscribe.allow, ...check.subscribe.allow] },
  };
}

function usersOf({ headOffice }: Network, { hq, cli, sites }: Passwords): object[] {
  const isApplication = headOffice === "application";
  // An application's tree has the name of its root.
  const tree = isApplication ? "hq" : TREE;
  const siteUsers = Object.entries(sites).map(([id, password]) => ({
    user: `hq.${id}`,
    password,
    allowed_connection_types: ["LEAFNODE"],
    permissions: natsPermissions(`hq.${id}`, { tree, subtree: true, confined: true }),
  }));
  return [
    {
      user: "hq",
      password: hq,
      permissions: isApplication ? applicationPermissions(tree) : natsPermissions("hq", { tree }),
    },
    { user: "cli", password: cli, permissions: clientPermissions({ tree, root: "hq", name: "cli" }) },
    ...siteUsers,
  ];
}
