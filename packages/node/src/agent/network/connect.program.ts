/**
 * Tries one TCP connection. Arguments: host, port and source address.
 * A process of its own, since a thread of Node.js cannot enter a namespace. It prints the outcome and the milliseconds.
 */
import type { ConnectAnswer } from "@aether/core/internal/network/protocol/report";

const net = process.getBuiltinModule("node:net");
const [host = "", port, localAddress = ""] = process.argv.slice(1);
const timeoutMs = 3_000;
const startedAt = performance.now();

function end(outcome: ConnectAnswer["outcome"]): void {
  process.stdout.write(`${outcome} ${Math.round(performance.now() - startedAt)}`, () => process.exit());
}

net
  .connect({ host, port: Number(port), localAddress, timeout: timeoutMs })
  .on("connect", () => end("connected"))
  .on("timeout", () => end("timed-out"))
  .on("error", ({ code }: NodeJS.ErrnoException) => end(code === "ECONNREFUSED" ? "refused" : "unreachable"));
