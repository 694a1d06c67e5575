/**
 * Two rules that the agent adds to netavark's chain FORWARD. netavark makes that chain at a container's start, with either of its firewalls.
 *
 * - The exception. Before 2.1, netavark's isolation also drops a container's connections to a port that another network publishes on the
 *   same node (github.com/containers/netavark/issues/709), though they work from any other node. A drop is final across tables, so the
 *   exception must stand in netavark's own chain, before its jump.
 * - The lasting jump. With iptables, netavark deletes the jump to the isolation of all networks when the last container of any one ends
 *   (src/firewall/varktables/types.rs there). It leaves a jump with a comment alone.
 */
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { failureMessage, runTool } from "../tool.ts";

const comment = "aether-published";
const isJump = (rule: string): boolean => /(?:-j|jump) NETAVARK[-_]ISOLATION[-_]1\b/.test(rule);
const isException = (rule: string): boolean => rule.includes(comment);

const iptables = (...words: readonly string[]) => runTool("iptables", ["-w", "5", ...words]);
const exception = `-i podman+ -o podman+ -m conntrack --ctstate DNAT -m comment --comment ${comment} -j ACCEPT`.split(" ");
const lastingComment = "aether-isolation";
const lastingJump = `-m comment --comment ${lastingComment} -j NETAVARK_ISOLATION_1`.split(" ");
const chain = "inet netavark FORWARD";

const passes = new OneAtATime();
/** The pass that has not begun yet. One that has may have read the rules before the caller's container changed them. */
let nextPass: Promise<unknown> | undefined;

/** Containers that start together share a pass. Never rejects, because a node has only one of the two firewalls. */
export function addForwardRules(): Promise<unknown> {
  nextPass ??= passes.run(() => {
    nextPass = undefined;
    return Promise.allSettled([inIptables(), inNftables()]);
  });
  return nextPass;
}

/** Never rejects. */
export async function removeForwardRules(): Promise<void> {
  await failureMessage(iptables("-D", "FORWARD", ...exception));
  await failureMessage(iptables("-D", "FORWARD", ...lastingJump));
  const rules = (await runTool("nft", ["--handle", `list chain ${chain}`]).catch(() => "")).split("\n");
  for (const handle of rules.filter(isException).flatMap((rule) => /# handle (\d+)$/.exec(rule)?.[1] ?? []))
    await failureMessage(runTool("nft", [`delete rule ${chain} handle ${handle}`]));
}

async function inIptables(): Promise<void> {
  const rules = await listForward();
  const hasChanged = await addLastingJump(rules);
  await addException(hasChanged ? await listForward() : rules);
}

/** The first line is the chain's policy, so a line's index is its rule's number. */
const listForward = async (): Promise<readonly string[]> => (await iptables("-S", "FORWARD")).split("\n");

/** Resolves with whether it has added the jump. */
async function addLastingJump(rules: readonly string[]): Promise<boolean> {
  const isOfNetavark = rules.some((rule) => rule.endsWith("-j NETAVARK_FORWARD"));
  if (!isOfNetavark || rules.some((rule) => rule.includes(lastingComment))) return false;
  const place = Math.max(1, rules.findIndex(isJump));
  await iptables("-I", "FORWARD", String(place), ...lastingJump);
  return true;
}

async function addException(rules: readonly string[]): Promise<void> {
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
