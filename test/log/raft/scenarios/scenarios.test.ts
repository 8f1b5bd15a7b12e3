/**
 * Raft as stories. Lines with `>` are commands; what they bring about follows, indented, and is written by `npx vitest run
 * test/log/raft/scenarios -u`. `3/2` is the entry at index 3, of term 2. Heartbeats are shown for reads only, and lost messages never.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { Table } from "../table.js";

class Scenario {
  #table = new Table();

  /** Returns the trace. */
  run(command: string): readonly string[] {
    const [verb = "", first = "", ...rest] = command.replace(/^quietly /, "").split(" ");
    const act = this.#verbs[verb] ?? expect.fail(`${verb} is no command`);
    act(first, rest);
    this.#table.settle();
    const trace = this.#table.trace.splice(0).filter((line) => verb === "read" || !line.includes("heartbeat"));
    return command.startsWith("quietly") ? [] : trace.length === 0 ? ["       nothing happens"] : trace;
  }

  readonly #verbs: Readonly<Record<string, (first: string, rest: readonly string[]) => unknown>> = {
    voters: (ids, settings) => (this.#table = new Table(ids, JSON.parse(settings.join("") || "{}") as object)),
    wait: (ms) => this.#table.wait(Number(ms)),
    propose: (id, texts) => texts.map((text) => this.#table.propose(id, text)),
    read: (id) => this.#table.raft(id).read({ id: this.#table.judge.beginRead(), isPatient: false }, this.#table.nowMs),
    transfer: (id, [heir = ""]) => this.#table.raft(id).transfer(heir, this.#table.nowMs),
    change: (id, [voters = "", learners = ""]) =>
      this.#table
        .raft(id)
        .reconfigure({ voters: voters.split(""), learners: learners.split(""), version: 0 }, this.#table.nowMs),
    isolate: (id) => this.#table.cutOff.add(id),
    connect: (id) => this.#table.cutOff.delete(id),
    "stall-disk": (id) => this.#table.stuck.add(id),
    "resume-disk": (id) => this.#table.stuck.delete(id),
    crash: (id) => this.#table.member(id).crash(),
    restart: (id) => this.#table.member(id).start(this.#table.nowMs),
  };
}

it.each(readdirSync(import.meta.dirname).filter((name) => name.endsWith(".txt")))("%s", async (name) => {
  const [file, scenario] = [join(import.meta.dirname, name), new Scenario()];
  const told = readFileSync(file, "utf8")
    .split("\n")
    .filter((line) => !line.startsWith(" "));
  const lines = told.flatMap((line) => [line].concat(line.startsWith("> ") ? scenario.run(line.slice(2)) : []));
  await expect(lines.join("\n")).toMatchFileSnapshot(file);
});
