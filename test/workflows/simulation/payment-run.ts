/**
 * One seed: an order is paid at an unreliable provider, and an operator re-runs it until it completes. The judge looks at
 * the customer's balance, and knows nothing of the rules for keys: the customer never pays more than the price, pays
 * exactly the price for a completed order, and gets the money back for a sold-out one without waiting for its approval.
 */
import assert from "node:assert/strict";
import { memoryLog, type Node } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import {
  type Executors,
  resultOf,
  serveSteps,
  type StepDefinition,
  variable,
  workflows,
  type Workflows,
  workSteps,
} from "../../../src/workflows.js";
import { uncertainStepsIn } from "../../../src/workflows/uncertain-reruns.js";
import { World } from "../../tree/node/kit.js";
import { pick } from "./dags.js";
import { PaymentProvider, scriptedError } from "./payment-provider.js";

const ORDER = "order";
const PRICE_CENTS = 600;
const FAULTY_ROUNDS = 4;
/** The first calm round may still use a key that was declined. */
const ROUNDS_MAX = FAULTY_ROUNDS + 2;
const ROUND_MS = 60_000;
/** Longer than the takeover after a crash, so that a calm round completes. */
const CHILD_MS = 8_000;

export class PaymentRun {
  readonly #world: World;
  readonly #root: Node;
  readonly #provider: PaymentProvider;
  #isSoldOut = false;
  #isApproved = false;
  /** The operator re-runs with `keepKeys`. */
  #keepsKeys = false;

  constructor(seed: number) {
    const world = new World({ seed });
    this.#world = world;
    this.#root = world.node({ path: "shop", ...hosting(memoryLog({ clock: world.clock }), { leaseMs: 1_500 }) });
    this.#provider = new PaymentProvider(world.random);
  }

  /** @throws AssertionError */
  async run(): Promise<void> {
    const world = this.#world;
    await world.settle(this.#root.start());
    serveSteps(this.#root, this.#executors());
    await world.settle(workSteps(this.#root, this.#executors(), { capabilities: ["bank"] }));
    const flows = workflows(this.#root, { runsMax: 0, pollMs: 500 });
    let orchestrator = this.#boot();
    for (let round = 0; ; round += 1) {
      assert.ok(round < ROUNDS_MAX, "re-runs do not complete the order");
      this.#provider.isCalm = round >= FAULTY_ROUNDS;
      this.#isSoldOut = round < FAULTY_ROUNDS && world.random() < 0.5;
      await world.settle(this.#begin(flows, round));
      if (world.random() < 0.3) {
        await world.run(this.#pick([300, 700, 1_200]));
        world.processOf(orchestrator).kill();
        orchestrator = this.#boot();
      }
      if (await world.settle(this.#judge(flows), 2 * ROUND_MS)) break;
    }
    world.kill(orchestrator);
  }

  async #begin(flows: Workflows, round: number): Promise<void> {
    if (round === 0) await flows.start(this.#plan(), { id: ORDER });
    else await this.#rerun(flows);
    if (this.#isSoldOut || this.#isApproved) return;
    await flows.signal(ORDER, "approval");
    this.#isApproved = true;
  }

  /** If the re-run is rejected for an uncertain payment, the operator does what the error advises. */
  async #rerun(flows: Workflows): Promise<void> {
    try {
      await flows.rerun(ORDER, { keepKeys: this.#keepsKeys });
    } catch (error) {
      if (uncertainStepsIn(error) === null) throw error;
      this.#provider.refundAll();
      await flows.rerun(ORDER, { from: "pay" });
    }
  }

  /** Waits for the run's end, and returns whether it has completed. */
  async #judge(flows: Workflows): Promise<boolean> {
    const { status, failed } = await flows.result(ORDER, { timeoutMs: ROUND_MS }).catch(() => flows.get(ORDER));
    const { paidCents } = this.#provider;
    const balance = `the order is ${status}, and the customer has paid ${paidCents} of ${PRICE_CENTS} cents`;
    assert.ok(paidCents <= PRICE_CENTS, `charged twice: ${balance}`);
    if (status === "completed") assert.equal(paidCents, PRICE_CENTS, `not charged: ${balance}`);
    if (failed.includes("reserve")) assert.equal(paidCents, 0, `not refunded: ${balance}`);
    return status === "completed";
  }

  #plan(): readonly StepDefinition[] {
    const charge = {
      id: "pay",
      timeoutMs: 1_000,
      undo: "refund",
      ...this.#pick([{}, { retry: { maxAttempts: 2, initialDelayMs: 100 } }]),
      ...this.#pick([{}, { node: "shop" }, { needs: ["bank"] }]),
    };
    if (this.#world.random() < 0.3) return this.#order(this.#halfPaidChild(charge), []);
    const pay = this.#pick<StepDefinition>([
      { ...charge, input: resultOf("quote", "cents") },
      { ...charge, map: { over: resultOf("quote", "parts") } },
      { id: "pay", input: resultOf("quote"), workflow: [{ ...charge, input: variable("cents") }] },
      this.#lateChild(charge),
      this.#lateChild(charge),
    ]);
    const reversal: StepDefinition = { id: "reverse", dependencies: ["pay"], trigger: "all_failed" };
    return this.#order(pay, this.#pick([[], [], [reversal]]));
  }

  #order(pay: StepDefinition, handlers: readonly StepDefinition[]): readonly StepDefinition[] {
    return [
      { id: "quote", ...this.#pick([{}, { undo: "release" }]) },
      pay,
      ...handlers,
      { id: "reserve", dependencies: ["pay"] },
      { id: "approve", signal: "approval" },
      { id: "ship", dependencies: ["reserve", "approve"] },
    ];
  }

  /** A child that pays in parts, which have no undo. If one part fails, only `keepKeys` saves the other from a repeat. */
  #halfPaidChild(charge: StepDefinition): StepDefinition {
    this.#keepsKeys = true;
    const steps: readonly StepDefinition[] = [
      { id: "quote", ...this.#pick([{}, { undo: "release" }]) },
      { ...charge, dependencies: ["quote"], map: { over: variable("parts") }, undo: false },
      { id: "confirm", dependencies: ["pay"], timeoutMs: this.#pick([1_000, ROUND_MS]) },
    ];
    const workflow = this.#pick([steps, [{ id: "inner", input: { parts: variable("parts") }, workflow: steps }]]);
    return { id: "pay", input: resultOf("quote"), timeoutMs: CHILD_MS, workflow, undo: "reverse" };
  }

  /** A child that times out during the charge or after it. Either the charge has the undo, or the child as a whole. */
  #lateChild(charge: StepDefinition): StepDefinition {
    const hasOwnUndo = this.#pick([true, false]);
    const whole = { input: variable("cents") };
    // A child that pays in parts can fail half paid, which only the charge's own undo repairs.
    const amount = hasOwnUndo ? this.#pick([whole, { map: { over: variable("parts") } }]) : whole;
    const steps: readonly StepDefinition[] = [
      { ...charge, ...amount, timeoutMs: this.#pick([1_000, ROUND_MS]), undo: hasOwnUndo ? "refund" : false },
      { id: "confirm", dependencies: ["pay"] },
    ];
    const input = { cents: variable("cents"), parts: variable("parts") };
    const workflow = this.#pick([steps, [{ id: "inner", input, workflow: steps }]]);
    return {
      id: "pay",
      input: resultOf("quote"),
      timeoutMs: CHILD_MS,
      workflow,
      ...(!hasOwnUndo && { undo: "reverse" }),
    };
  }

  #executors(): Executors {
    const provider = this.#provider;
    return {
      quote: () => ({ cents: PRICE_CENTS, parts: [100, PRICE_CENTS - 100] }),
      release: () => {},
      pay: ({ idempotencyKey, input, signal }) => provider.charge(idempotencyKey, Number(input), signal),
      confirm: ({ signal }) => provider.confirm(signal),
      refund: ({ input }) => provider.refund(String(input)),
      reverse: () => provider.refundAll(),
      reserve: () => (this.#isSoldOut ? Promise.reject(scriptedError()) : null),
      ship: () => {},
    };
  }

  #boot(): Node {
    const node = this.#world.node({ path: "shop.a" });
    void node.start();
    workflows(node, { executors: this.#executors(), pollMs: 500, random: this.#world.random });
    return node;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return pick(this.#world.random, items);
  }
}
