import { Stage } from "./stage.js";

/** The text with what its steps bring about now: the lines from a step, which begins with ">", to the next empty one. */
export async function replay(text: string): Promise<string> {
  const stage = new Stage();
  const lines: string[] = [];
  let isTrace = false;
  for (const line of text.split("\n")) {
    const isStep = line.startsWith("> ");
    isTrace = isStep || (isTrace && line !== "");
    if (isStep) lines.push(line, ...(await stage.play(line.slice(2))));
    else if (!isTrace) lines.push(line);
  }
  return lines.join("\n");
}
