/** Runs the built command once for each message, and answers with its exit code and output. */
import { once } from "node:events";
import { writeSync } from "node:fs";

const MAIN = new URL("../../dist/src/cli/main.js", import.meta.url);
let runs = 0;

function collect(stream) {
  const output = { text: "" };
  stream.write = (chunk) => {
    output.text += chunk;
    return true;
  };
  return output;
}

process.on("message", async ({ args, env }) => {
  process.argv.splice(2, Infinity, ...args);
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, env);
  const [stdout, stderr] = [collect(process.stdout), collect(process.stderr)];
  const reportCrash = () => writeSync(2, stdout.text + stderr.text);
  process.on("exit", reportCrash);

  // The run is over when a process of its own would end, so a command that leaves a connection open still hangs.
  process.channel.unref();
  runs += 1;
  await import(`${MAIN.href}?run=${runs}`);
  await once(process, "beforeExit");
  process.channel.ref();

  process.off("exit", reportCrash).removeAllListeners("uncaughtException");
  process.stdout.removeAllListeners("error");
  process.send({ code: process.exitCode, stdout: stdout.text, stderr: stderr.text });
});
