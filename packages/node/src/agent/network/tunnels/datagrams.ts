/** The sockets of probes. They are the host's. */
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Datagrams } from "./ports.ts";
import { probePort } from "./probes.ts";

type Reply = Awaited<ReturnType<Datagrams["exchange"]>>;

export class UdpDatagrams implements Datagrams {
  readonly #listeners = new Map<string, Socket>();
  #isClosed = false;

  async listen(addresses: readonly string[], answer: (from: string, text: string) => string | undefined): Promise<void> {
    this.#closeAllBut(addresses);
    for (const address of addresses.filter((one) => !this.#listeners.has(one))) {
      const socket = createSocket("udp4", (message, sender) => {
        const text = answer(sender.address, message.toString("latin1"));
        // Node throws for the port 0, which a datagram can claim to come from.
        if (text !== undefined && sender.port > 0) socket.send(text, sender.port, sender.address, () => undefined);
      });
      await once(socket.bind(probePort, address), "listening").catch((error: unknown) => {
        socket.close();
        throw new Error(`the agent cannot listen for probes at UDP port ${probePort}: ${errorText(error)}`);
      });
      this.#listeners.set(address, socket.on("error", () => undefined).unref());
    }
  }

  /** Each probe has a socket of its own, because only a connected one hears of "port unreachable". */
  async exchange(from: string, to: string, text: string, withinMs: number): Promise<Reply> {
    if (this.#isClosed) return "silent";
    const socket = createSocket("udp4").unref();
    let timer: NodeJS.Timeout | undefined;
    const reply = await new Promise<Reply>((resolve) => {
      // After a stall of this process the timer fires first. The answer may be waiting, and is read before the immediate runs.
      timer = setTimeout(() => setImmediate(resolve, "silent"), withinMs);
      socket.on("message", (message) => resolve({ text: message.toString("latin1") }));
      socket.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "ECONNREFUSED" ? "refused" : "silent"));
      socket.once("listening", () => socket.connect(probePort, to));
      socket.once("connect", () => socket.send(text));
      socket.bind(0, from);
    });
    clearTimeout(timer);
    socket.close();
    return reply;
  }

  close(): void {
    this.#isClosed = true;
    this.#closeAllBut([]);
  }

  #closeAllBut(kept: readonly string[]): void {
    for (const [address, socket] of this.#listeners) {
      if (kept.includes(address)) continue;
      socket.close();
      this.#listeners.delete(address);
    }
  }
}
