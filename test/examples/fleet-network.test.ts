/** The file that describes the hub servers of the fleet example. */
import { expect, test } from "vitest";
import { Network } from "../../examples/fleet/production/servers.js";

function problemsWith(first: object): readonly string[] {
  const hubs = ["a", "b", "c"].map((name) => ({ name, client: `${name}:1`, route: "[::1]:2", leaf: `${name}:3` }));
  const network = {
    hubs: hubs.with(0, Object.assign({}, hubs[0], first)),
    caFile: "ca",
    certFile: "crt",
    keyFile: "key",
  };
  return Network.safeParse(network).error?.issues.map(({ message }) => message) ?? [];
}

test.for([
  [{}, []],
  [{ leaf: "tls://a:3" }, ["must be host:port, without a scheme or a login"]],
  [{ name: "b" }, ["each hub server needs a name of its own"]],
] as const)("a hub with %j has the problems %j", ([first, problems]) => {
  expect(problemsWith(first)).toEqual(problems);
});
