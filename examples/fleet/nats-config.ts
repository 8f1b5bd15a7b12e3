/** The configuration of the hub and of a site's server. They suit a trial on one machine; see `production`. */
import { natsPermissions } from "fractal-tree/nats";
import { TREE } from "./contract.js";

/** Each site's user may only open a leaf connection, and only speak for its own subtree. */
export function hubConfig(officePassword: string, sitePasswords: ReadonlyMap<string, string>): object {
  const office = { user: "hq", password: officePassword, permissions: natsPermissions("hq", { tree: TREE }) };
  const sites = Array.from(sitePasswords, ([id, password]) => ({
    user: id,
    password,
    allowed_connection_types: ["LEAFNODE"],
    permissions: natsPermissions(`hq.${id}`, { tree: TREE, subtree: true, confined: true }),
  }));
  const address = { host: "127.0.0.1", port: -1 };
  return { ...address, leafnodes: address, authorization: { users: [office, ...sites] } };
}

export function leafConfig(id: string, password: string, hubAddress: string): object {
  const url = `nats://${id}:${encodeURIComponent(password)}@${hubAddress}`;
  return { host: "127.0.0.1", port: -1, leafnodes: { remotes: [{ url }] } };
}
