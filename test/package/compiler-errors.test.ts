/** What the compiler says about common mistakes. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { typeErrorsIn } from "../../docs/site/type-check.js";

const PROGRAM = `
import { createNode, memoryTransport } from "fractal-tree";
import { type App, operation, startApp, task } from "fractal-tree/app";
declare const app: App;
const mail = task("mail", operation<{ to: string }, void>());

const derived: Parameters<App["tasks"]["create"]> = [{ type: "mail" }];
const pushed: Parameters<App["tasks"]["push"]> = ["worker", { type: "mail" }];

app.tasks.create(mail, { to: 5 });
app.tasks.push("worker", mail, { to: true });
app.tasks.create({ typ: "mail" });
createNode({ path: "shop", transport: memoryTransport(), children: [{ id: "pdf", start: "./child.js" }] });
startApp({ name: "shop", storage: "memory", children: [{ id: "pdf", start: "./child.js" }] });
`;

test("a wrong input or starter is reported with the expected type, and derived parameter types stay", () => {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-errors-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const page = join(folder, "page.md");
  writeFileSync(page, `\`\`\`ts${PROGRAM}\`\`\`\n`);
  expect(typeErrorsIn([page])).toEqual([
    expect.stringContaining("'number' is not assignable to type 'string'"),
    expect.stringContaining("'boolean' is not assignable to type 'string'"),
    expect.stringContaining("Did you mean to write 'type'?"),
    expect.stringMatching(/'string' is not assignable to type '.*Starter/),
    expect.stringMatching(/'string' is not assignable to type '.*Starter/),
  ]);
});
