/** What the command does to its output: it hides secrets, and names commands in advice. */
import { expect, test } from "vitest";
import { findingsOf } from "../../src/cli/doctor/finding.js";
import { hideSecrets } from "../../src/cli/output.js";
import { commandText, withCommands } from "../../src/cli/terminal/advice.js";

test.each([
  "cannot connect to postgres://ann:s3cret@db/shop",
  'cannot connect to postgres://ann:a"s3cret@db/shop',
  "host=db password=s3cret",
  "Authorization: Bearer s3cret-1",
  "-----BEGIN PRIVATE KEY-----\ns3cret\n-----END PRIVATE KEY-----",
])("hides the secret in text and in JSON that stays valid: %s", (problem) => {
  expect(hideSecrets(`shop  FAILED  ${problem}\n`)).not.toContain("s3cret");
  for (const indent of [0, 2]) {
    const hidden = hideSecrets(`${JSON.stringify([{ problem, [problem]: 1, restarts: 2 }], null, indent)}\n`);
    expect(hidden).not.toContain("s3cret");
    expect(JSON.parse(hidden)).toMatchObject([{ problem: expect.stringContaining("***"), restarts: 2 }]);
  }
});

test("hides the fields of credentials, and no other data", () => {
  const data = '"home":"http://localhost:80","mail":"ann@shop.example","nextPageToken":"p2","big":12345678901234567890';
  for (const prefix of ["", "context: "]) {
    expect(hideSecrets(`${prefix}{"dbPassword":"s3cret",${data}}\n`)).toBe(`${prefix}{"dbPassword":"***",${data}}\n`);
  }
});

test("keeps ids, outputs and the events of dead letters exact in JSON, and still filters what is beside them", () => {
  const id = "https://shop.example/feed?key=spring";
  const exact = { kind: "shown", value: { note: 'a "}" b', login: { accessToken: "t-1" }, url: id } };
  const lineWith = (reason: string): string =>
    `${JSON.stringify([{ to: { id }, reason, event: exact, error: reason, output: exact, problem: reason }])}\n`;
  expect(hideSecrets(lineWith("password=s3cret"))).toBe(lineWith("password=***"));
});

test("keeps the control sequences of top, and the token in the dashboard's link", () => {
  expect(hideSecrets("password=s3cret\u001B[0m\u001B[2;1Hnext")).toBe("password=***\u001B[0m\u001B[2;1Hnext");
  const link = "The dashboard of shop is at http://127.0.0.1:80/#/?token=abc\n";
  expect(hideSecrets(link)).toBe(link);
});

test("doctor names commands in the advice that it passes on from a service", () => {
  const remedy = "nightly: the undo has failed; call retryUndo()";
  const problems = [{ state: "blocked", text: "1 blocked schedule", remedy, link: ["schedules"] }] as const;
  expect(findingsOf({ check: "schedules", problems })).toMatchObject([
    { cure: 'nightly: the undo has failed; use "fractal-tree run retry-undo ID"' },
  ]);
});

test("advice names the command, for the run that its remedy names", () => {
  const ofChild = "step a waits for its child: run r/a is failed, 1 of 2 steps have ended; step b has failed: no";
  const remedy = { action: "retryUndo", id: "r/a" } as const;
  expect(withCommands(`${ofChild}; call retryUndo()`, "r", remedy)).toBe(
    `${ofChild}; use "fractal-tree run retry-undo r/a"`,
  );
  expect(withCommands("call rerun() to do them again", "r")).toBe('use "fractal-tree run retry r" to do them again');
  expect(withCommands("nothing waits; use force to run it")).toBe("nothing waits; use --force to run it");
  expect(commandText("actor", "resume", "order", "a b")).toBe(`"fractal-tree actor resume order 'a b'"`);
});
