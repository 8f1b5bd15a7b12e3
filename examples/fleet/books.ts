/** Head office's accounts. It books the sites' sales, and sends refunds and workflow steps to the sites. */
import type { Node } from "fractal-tree";
import { operation } from "fractal-tree/app";
import { stores, tasks } from "fractal-tree/services";
import { workflow, workflows } from "fractal-tree/workflows";
import { countOrders, Payment, refund, sale } from "./contract.js";

export class Books {
  readonly #node: Node;

  constructor(node: Node) {
    this.#node = node;
  }

  async open(): Promise<void> {
    // A handler can run again after a crash, but with the same id. So the id is the key of the booking.
    const book = sale.handler(async ({ id, site, input }) => {
      await stores(this.#node).put(`sales/${site}/${id}`, input);
    });
    await tasks(this.#node).work(book);
  }

  async salesOf(siteId: string): Promise<Payment[]> {
    const { entries } = await stores(this.#node).list(`sales/hq.${siteId}/`);
    return entries.map(({ value }) => Payment.parse(value));
  }

  /** Resolves with the slip once the site has paid, however long it is offline. */
  async refund(siteId: string, payment: Payment): Promise<string> {
    const { result } = await tasks(this.#node).create(refund, payment, { needs: { site: `hq.${siteId}` } });
    return await result;
  }

  /** Runs a workflow whose step counts the paid orders at the site. */
  async audit(siteId: string): Promise<number> {
    const audit = workflow("audit", operation<void, { paid: number }>())
      .step("count", countOrders, () => ({ needs: { site: `hq.${siteId}` } }))
      .returns(({ resultOf }) => ({ paid: resultOf("count") }));
    const { output } = await workflows(this.#node).of(audit).run(undefined);
    return output.paid;
  }
}
