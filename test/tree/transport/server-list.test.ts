import { expect, it } from "vitest";
import { addressesOf, parseServers } from "../../../src/tree/transport/server-list.js";

it.each([
  ["nats://a:1,nats://b:2", ["nats://a:1", "nats://b:2"]],
  [" a:1 , b ,\r\n", ["a:1", "b"]],
  ["nats://a:1 tls://b:2/", ["nats://a:1", "tls://b:2"]],
  ["u:p@a:1,u:p@b:2,c", ["a:1", "b:2", "c"]],
  ["[::1]:4222,::1", ["[::1]:4222", "::1"]],
  [
    ["a,b", "c"],
    ["a", "b", "c"],
  ],
])("%j names the servers %j", (servers, addresses) => {
  expect(addressesOf(servers)).toEqual(addresses);
});

it.each([
  ["nats://u:a%40b@h", { user: "u", pass: "a@b" }],
  ["nats://u:a@b/c,d:e@h:1,nats://other", { user: "u", pass: "a@b/c,d:e" }],
  ["nats://100%@h", { token: "100%" }],
])("%s has the credentials %o", (servers, credentials) => {
  expect(parseServers(servers)[0]?.credentials).toEqual(credentials);
});
