/** Tests whether a node's port is reachable before the node is installed, with a temporary listener on the host. */
import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { errnoOf } from "@aether/system/internal/durable-file";
import { lastWords, plainLines } from "@aether/system/internal/start-program";
import type { Logins } from "./logins.ts";

const listenSource = embed(import.meta.url, "./scripts/listen.sh");
const dialSource = embed(import.meta.url, "./scripts/dial.bash");

export interface Listener {
  readonly host: Host;
  /** A random token that the listener sends on each connection, to prove who answers. Null for a running daemon, which waits for TLS. */
  readonly word: string | null;
  close(): Promise<void>;
}

export const daemonOn = (host: Host): Listener => ({ host, word: null, close: async () => undefined });

const dialS = 8;
const startMs = 30_000;
const silent = `no answer in ${dialS} s`;
const stranger = "something else answers there";

export const listenerScript = (...options: readonly string[]): string => fillScript(listenSource, { options });

/** Listens on the host until it is closed or this process ends. Resolves with the reason when it cannot. */
export async function listenOn(logins: Logins, host: Host, port: number): Promise<Listener | string> {
  const word = randomBytes(8).toString("hex");
  const program = await logins.start(host, listenerScript("-l", String(port), "--accept", "--inetd", "/bin/echo", word));
  const close = async (): Promise<void> => {
    program.child.stdin.end();
    await program.within(startMs, program.ended);
  };
  if ((await program.within(startMs, program.prints(/Listening on/))) !== null) return { host, word, close };
  const ended = await program.ended;
  return plainLines(ended.out).at(-1) ?? lastWords(ended);
}

/** Null when "host:port" is reached, and says `word` if there is one; else why not. */
export function dialFromHere(address: string, word: string | null): Promise<string | null> {
  const { host = "", port = 0 } = parseAddress(address) ?? {};
  const socket = connect({ host, port, timeout: dialS * 1000 });
  return new Promise<string | null>((resolve) => {
    socket.once("connect", () => word === null && resolve(null));
    socket.once("data", (answer) => resolve(answer.toString().trim() === word ? null : stranger));
    socket.once("end", () => resolve(stranger));
    socket.once("timeout", () => resolve(silent));
    socket.on("error", (error) => resolve(errnoOf(error) ?? error.message));
  }).finally(() => socket.destroy());
}

/** Where a node on `from` dials for the node on `to`. */
export const routeOf = (from: Host, to: Host): string => from.routes[to.peerAddress] ?? to.peerAddress;

/** As {@link dialFromHere}, from a host to all listeners at once, in their order. */
export async function dialFrom(logins: Logins, from: Host, listeners: readonly Listener[]): Promise<readonly (string | null)[]> {
  const dial = quoted(dialSource);
  const lines = listeners.map(({ host: to, word }, at) => {
    const { host = "", port = 0 } = parseAddress(routeOf(from, to)) ?? {};
    return `echo "${at}: $(LC_ALL=C timeout ${dialS} bash -c ${dial} ${quoted(host)} ${port} ${word ?? ""} 2>&1 | head -n 1)" &`;
  });
  const printed = plainLines(await logins.run(from, "try the ports", `${lines.join("\n")}\nwait`));
  return listeners.map((_, at) => {
    const answer =
      printed
        .find((line) => line.startsWith(`${at}: `))
        ?.split(": ")
        .at(-1) ?? silent;
    if (answer === "ok") return null;
    return answer === "other" ? stranger : answer;
  });
}
