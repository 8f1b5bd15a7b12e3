/**
 * The names of NestJS that its example uses, so that the type check need not install the framework.
 * `nest.test.ts` compiles the example against the real packages.
 */
declare module "@nestjs/common" {
  export function Global(): ClassDecorator;
  export function Inject(token: symbol): ParameterDecorator;
  export function Injectable(): ClassDecorator;
  export function Module(metadata: Partial<Record<"imports" | "providers" | "exports", unknown[]>>): ClassDecorator;

  export class Logger {
    constructor(context: string);
    log(message: string): void;
    warn(message: string): void;
    error(message: string, stack?: string): void;
  }
}

declare module "@nestjs/core" {
  import type { Server } from "node:http";

  interface NestApplication {
    // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- NestJS lets the caller name the type
    get<Provided>(token: symbol): Provided;
    getHttpServer(): Server;
    listen(port: number | string): Promise<unknown>;
    close(): Promise<void>;
  }

  export const NestFactory: { create(module: object): Promise<NestApplication> };
}
