// Tests call `close()` directly. This module then stops the replica, before Nest destroys the imported modules.
import { Inject, Module } from "@nestjs/common";
import type { App } from "fractal-tree/app";
import { DatabaseModule } from "./database.module.js";
import { Receipts } from "./receipts.service.js";
import { APP, ReplicaModule } from "./replica.module.js";

@Module({ imports: [ReplicaModule, DatabaseModule], providers: [Receipts] })
export class AppModule {
  constructor(@Inject(APP) private readonly app: App) {}

  onModuleDestroy() {
    return this.app.stop();
  }
}
