// Stands for any provider of yours that a handler needs.
import { Injectable, Module } from "@nestjs/common";

@Injectable()
export class Database {
  async saveReceipt(order: string): Promise<void> {
    console.log(`saved the receipt for ${order}`);
  }
}

@Module({ providers: [Database], exports: [Database] })
export class DatabaseModule {}
