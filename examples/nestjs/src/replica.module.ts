// A global module that starts the replica with Nest's logger.
import { Global, Logger, Module } from "@nestjs/common";
import { startApp } from "fractal-tree/app";

export const APP = Symbol("fractal-tree");

const log = new Logger("fractal-tree");
const logger = {
  debug: () => {},
  info: (_: object, message: string) => log.log(message),
  warn: (_: object, message: string) => log.warn(message),
  error: ({ err }: { err?: Error }, message: string) => log.error(message, err?.stack),
};
const useFactory = () => startApp({ name: "shop", storage: process.env.DATABASE_URL, logger });

@Global()
@Module({ providers: [{ provide: APP, useFactory }], exports: [APP] })
export class ReplicaModule {}
