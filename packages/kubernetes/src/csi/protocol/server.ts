/** Serves gRPC on a Unix socket. Requests are never logged: they may hold secrets. */
import { lstat, mkdir, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { Server, ServerCredentials, status, type handleUnaryCall } from "@grpc/grpc-js";
import { log } from "../../base/log.ts";
import { CsiError } from "./messages.ts";
import { defineService } from "./wire.ts";

/** `signal` aborts shortly before the caller gives up. It ends waits, and never a step that has begun. */
export type Handler<Request = never> = (request: Request, signal: AbortSignal) => object | Promise<object>;
export type Service = Readonly<Record<string, Handler>>;

const callMsMax = 300_000;
const graceMs = 20_000;

/** `services` by their full names. Resolves with the function that stops it, which lets calls finish for a while. */
export async function serve(socket: string, services: Readonly<Record<string, Service>>): Promise<() => Promise<void>> {
  const server = new Server({ "grpc.enable_channelz": 0 });
  for (const [name, service] of Object.entries(services)) {
    const handlers = Object.entries(service).map(([call, handler]) => [call, answerWith(call, handler)]);
    server.addService(defineService(name, Object.keys(service)), Object.fromEntries(handlers));
  }
  await mkdir(dirname(socket), { recursive: true });
  // A process that was killed has left its socket.
  if ((await lstat(socket).catch(() => undefined))?.isSocket() === true) await rm(socket);
  await promisify(server.bindAsync.bind(server))(`unix://${socket}`, ServerCredentials.createInsecure());
  return () => Promise.race([promisify(server.tryShutdown.bind(server))(), sleep(graceMs)]);
}

const answerWith =
  (name: string, handler: Handler): handleUnaryCall<never, object> =>
  (call, answer) => {
    const over = new AbortController();
    const leftMs = Math.min(callMsMax, Number(call.getDeadline()) - Date.now());
    // The caller should learn what the call waits for, and not only that its time is up.
    const timer = setTimeout(() => over.abort(), Math.max(0, leftMs - Math.min(1_000, leftMs / 10)));
    call.on("cancelled", () => over.abort());
    void (async () => {
      try {
        answer(null, await handler(call.request, over.signal));
      } catch (error) {
        const code = error instanceof CsiError ? error.code : status.INTERNAL;
        const details = errorText(error);
        log("warn", "call-failed", { call: name, code: status[code], error: details });
        answer({ code, details });
      } finally {
        clearTimeout(timer);
      }
    })();
  };
