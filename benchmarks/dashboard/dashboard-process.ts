/** A tree, a client and the dashboard's handler in one process, whose CPU is therefore that of all three. */
import { dashboard } from "fractal-tree/dashboard";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { cpuPercent, startWideTree, type ViewInput } from "../harness/wide-tree.js";

/** With a rate, that many leaves change each second from now on. Without one, the answer is the CPU. */
export interface Question {
  readonly changesPerSecond?: number;
}

/** A prime: successive changes are spread over all parents. */
const STRIDE = 7_919;

const input = programInput() as ViewInput;
const { client, leaves } = await startWideTree(input);

function keepChanging(perSecond: number): void {
  const startedAtMs = performance.now();
  let changes = 0;
  setInterval(() => {
    const due = ((performance.now() - startedAtMs) / 1_000) * perSecond;
    while (changes < due) leaves[(changes++ * STRIDE) % leaves.length]?.progress();
  }, 50);
}

answerParent(async (question) => {
  const { changesPerSecond } = question as Question;
  if (changesPerSecond === undefined) return { percent: await cpuPercent(input.windowMs) };
  keepChanging(changesPerSecond);
  return {};
});
const percent = await cpuPercent(input.windowMs);
reportToParent({ percent, url: (await dashboard(client).listen()).url });
