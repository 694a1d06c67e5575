/** Tests the private network's UDP port before a host has an agent, with a temporary listener on it. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { lastWords, plainLines } from "@aether/system/internal/start-program";
import { passed, warned } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { asAnswer } from "./failure.ts";
import type { Logins } from "./logins.ts";
import { listenerScript, routeOf } from "./port-checks.ts";

const sendDatagramsSource = embed(import.meta.url, "./scripts/send-datagrams.sh");

const check = "tunnel port";
const startMs = 30_000;
const arrivalMs = 300;

/** `close` resolves with all that has arrived. */
type Receiver = { readonly close: () => Promise<string> } | { readonly fault: string };

/**
 * One check for each of `hosts`. `others` run nodes already, so they only send. Nothing is refused: an agent opens the port in its host's
 * own firewall, and a host behind NAT needs no open port.
 */
export async function checkTunnelPort(
  logins: Logins,
  port: number,
  hosts: readonly Host[],
  others: readonly Host[],
): Promise<ReadonlyMap<Host, PreflightCheck>> {
  const senders = [...hosts, ...others];
  const words = new Map(senders.map((host) => [host, randomBytes(8).toString("hex")]));
  const receivers = await Promise.all(hosts.map((host) => receiveOn(logins, host, port)));
  const sending = senders.map((from) => {
    const script = sendScript(from, hosts, port, words.get(from) ?? "");
    return logins.run(from, "try the UDP port", script).catch(asAnswer);
  });
  await Promise.all(sending);
  await sleep(arrivalMs);
  const checks = hosts.map(async (host, at): Promise<[Host, PreflightCheck]> => {
    const receiver = receivers[at] ?? { fault: "" };
    if ("fault" in receiver)
      return [host, warned(check, `UDP ${port}: ${receiver.fault}`, "end what listens there, or choose another [network] port")];
    const arrived = await receiver.close();
    const unheard = senders.filter((from) => from !== host && !arrived.includes(words.get(from) ?? ""));
    return [host, describeArrivals(port, unheard)];
  });
  return new Map(await Promise.all(checks));
}

function describeArrivals(port: number, unheard: readonly Host[]): PreflightCheck {
  if (unheard.length === 0) return passed(check, `UDP ${port} is open to the other machines`);
  const detail = `UDP ${port} gets nothing from ${unheard.map(({ name }) => name).join(", ")}`;
  return warned(
    check,
    detail,
    "open it in your provider's firewall, unless the machine is behind NAT; the agent opens it in ufw and firewalld",
  );
}

async function receiveOn(logins: Logins, host: Host, port: number): Promise<Receiver> {
  const program = await logins.start(host, listenerScript("--datagram", "-l", String(port), "/bin/sh", "-c", "exec cat <&3"));
  if ((await program.within(startMs, program.prints(/Listening on/))) === null) {
    const ended = await program.ended;
    return { fault: plainLines(ended.out).at(-1) ?? lastWords(ended) };
  }
  return {
    close: async () => {
      program.child.stdin.end();
      return (await program.within(startMs, program.ended)).out;
    },
  };
}

function sendScript(from: Host, targets: readonly Host[], port: number, word: string): string {
  const hosts = targets.filter((to) => to !== from).map((to) => parseAddress(routeOf(from, to))?.host ?? "");
  return fillScript(sendDatagramsSource, { hosts, port, word });
}
