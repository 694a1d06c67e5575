/**
 * Before 2.1, netavark's isolation also drops a container's connections to a port that another network publishes on the same node
 * (github.com/containers/netavark/issues/709), though they work from any other node. A drop is final across tables, so the exception
 * must stand in netavark's own chain, before its jump. netavark makes that at a container's start, with either of its two firewalls.
 */
import { failureMessage, runTool } from "../tool.ts";

const comment = "aether-published";
const isJump = (rule: string): boolean => /(?:-j|jump) NETAVARK[-_]ISOLATION[-_]1\b/.test(rule);
const isException = (rule: string): boolean => rule.includes(comment);

const iptables = (...words: readonly string[]) => runTool("iptables", ["-w", "5", ...words]);
const exception = `-i podman+ -o podman+ -m conntrack --ctstate DNAT -m comment --comment ${comment} -j ACCEPT`.split(" ");
const chain = "inet netavark FORWARD";

let last: Promise<unknown> = Promise.resolve();

/** Adds the exception. Never rejects: a node has only one of the two firewalls, and a failure merely leaves containers more isolated. */
export const admitPublishedPorts = (): Promise<unknown> =>
  (last = last.then(() => Promise.allSettled([inIptables(), inNftables()])));

/** Never rejects. */
export async function removePublishedPortsRule(): Promise<void> {
  await failureMessage(iptables("-D", "FORWARD", ...exception));
  const rules = (await runTool("nft", ["--handle", `list chain ${chain}`]).catch(() => "")).split("\n");
  for (const handle of rules.filter(isException).flatMap((rule) => /# handle (\d+)$/.exec(rule)?.[1] ?? []))
    await failureMessage(runTool("nft", [`delete rule ${chain} handle ${handle}`]));
}

async function inIptables(): Promise<void> {
  // The first line is the chain's policy, so a line's index is its rule's number.
  const rules = (await iptables("-S", "FORWARD")).split("\n");
  const jump = rules.findIndex(isJump);
  const own = rules.findIndex(isException);
  if (jump < 0 || (own >= 0 && own < jump)) return;
  if (own >= 0) await iptables("-D", "FORWARD", ...exception);
  await iptables("-I", "FORWARD", String(jump), ...exception);
}

async function inNftables(): Promise<void> {
  const rules = (await runTool("nft", [`list chain ${chain}`])).split("\n");
  const jump = rules.findIndex(isJump);
  const own = rules.findIndex(isException);
  if (jump < 0 || (own >= 0 && own < jump)) return;
  await runTool("nft", [`insert rule ${chain} iifname "podman*" oifname "podman*" ct status dnat accept comment "${comment}"`]);
}
