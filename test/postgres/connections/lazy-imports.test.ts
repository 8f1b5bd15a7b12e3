/** The bundle loads a database driver only for the storage that needs it. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

it("loads pg only when it is used and the NATS client not at all, and lets the process end", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const program = `
    import { createRequire } from "node:module";
    import { startApp } from ${JSON.stringify(new URL("../../../dist/src/app.js", import.meta.url))};
    for (const storage of ["memory", process.argv[1]]) {
      await (await startApp({ name: "shop", storage, schema: "lazy" })).stop();
      const files = Object.keys(createRequire(process.cwd()).cache).join();
      console.log(files.includes("node_modules/pg/"), files.includes("@nats-io"));
    }`;
  const args = ["--input-type=module", "-e", program, postgres.connectionString];
  const output = await promisify(execFile)(process.execPath, args);
  expect(output).toEqual({ stdout: "false false\ntrue false\n", stderr: "" });
});
