import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { WebSocket } from "ws";
import { hopOptions, keepAlive } from "../../agent/workloads/streams/hop.ts";
import { websocketTls, type ClientTlsOptions } from "../../base/pki/tls.ts";
import { readRefusal } from "./http-client.ts";
import { repeatWhileThrottled, retryAfterMsOf } from "./retry-after.ts";

const handshakeTimeout = 8_000;

/** Opens the websocket that carries one hop of a stream to a member. The caller sends the first message. */
export function openHop(endpoint: string, path: string, tls: ClientTlsOptions): Promise<WebSocket | Rejection> {
  return repeatWhileThrottled(() => dialHop(endpoint, path, tls));
}

function dialHop(endpoint: string, path: string, tls: ClientTlsOptions): Promise<WebSocket | Rejection> {
  const ws = new WebSocket(`wss://${endpoint}${path}`, { ...websocketTls(tls), ...hopOptions, handshakeTimeout });
  return new Promise((resolve) => {
    ws.once("open", () => resolve(keepAlive(ws)));
    ws.on("error", ({ message }) =>
      resolve(reject("not_ready", `${endpoint} does not answer: ${message}`, "aether cluster status")),
    );
    ws.once("unexpected-response", (_request, message) => {
      void readRefusal({ message, endpoint })
        .then(({ rejection }) => resolve({ ...rejection, ...retryAfterMsOf(message) }))
        .finally(() => ws.terminate());
    });
  });
}
