// A provider that handles tasks. It registers its handler once all modules are initialized.
import { Inject, Injectable } from "@nestjs/common";
import { type App, operation, task } from "fractal-tree/app";
import { Database } from "./database.module.js";
import { APP } from "./replica.module.js";

const receipt = task("receipt", operation<string, void>());

@Injectable()
export class Receipts {
  constructor(
    @Inject(APP) private readonly app: App,
    private readonly database: Database,
  ) {}

  async onApplicationBootstrap() {
    await this.app.tasks.work(receipt.handler(({ input }) => this.database.saveReceipt(input)));
  }

  send(order: string) {
    return this.app.tasks.create(receipt, order);
  }
}
