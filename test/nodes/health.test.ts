import { expect, test } from "vitest";
import { healthHandler } from "../../src/index.js";

test.for([
  ["/livez", 200],
  ["/readyz", 503],
] as const)("%s shows no reason and no trouble", ([url, status]) => {
  const health = { live: true, ready: false, why: "ada@example.com crashed", trouble: "db.internal is down" };
  const answer: unknown[] = [];
  healthHandler({ health })({ url }, { writeHead: (code) => answer.push(code), end: (body) => answer.push(body) });
  expect(answer).toEqual([status, '{"live":true,"ready":false}\n']);
});
