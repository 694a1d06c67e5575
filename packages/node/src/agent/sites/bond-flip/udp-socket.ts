import { createSocket, type Socket } from "node:dgram";
import { isIPv6 } from "node:net";
import { errnoOf } from "@aether/system/internal/durable-file";
import type { PeerSocket } from "./peer.ts";

const reopenMs = 500;

/**
 * Both ends use one port. The socket is connected, so the kernel drops what others send, and tells when nothing listens at the peer. It is
 * opened again until that works: after a boot the bond may not have its address yet.
 */
export function peerSocket(own: string, peer: string, port: number, onFault: (error: Error) => void): PeerSocket {
  let connected: Socket | undefined;
  return {
    send: (text) => connected?.send(text, () => undefined),
    listen(onText, onRefused) {
      const open = (): void => {
        const socket = createSocket(isIPv6(own) ? "udp6" : "udp4");
        socket.on("message", (bytes) => onText(bytes.toString()));
        socket.on("error", (error) => {
          if (connected === socket) return void (errnoOf(error) === "ECONNREFUSED" && onRefused());
          onFault(error);
          socket.close();
          setTimeout(open, reopenMs);
        });
        socket.once("connect", () => void (connected = socket));
        socket.bind(port, own, () => socket.connect(port, peer));
      };
      open();
    },
  };
}
