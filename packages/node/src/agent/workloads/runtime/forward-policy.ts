/**
 * ufw and Docker make iptables drop what the host forwards, and an accept in another table cannot overrule that. It cuts off podman's
 * containers where netavark has a table of its own, and bridged machines while the module br_netfilter is loaded. ufw also drops what
 * containers send to the node itself, where the agent answers for the cluster's names and services. The rules are the owner's,
 * and cannot all be understood here. So the agent only warns, and refuses no workload for it.
 */
import { readlinkSync } from "node:fs";
import { basename } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { AgentPorts } from "../../ports.ts";
import { chooseEngine } from "./container/engine-choice.ts";
import { isInEngineNetwork } from "./own-interface.ts";
import type { Task } from "./runtime.ts";
import { runTool } from "./tool.ts";

/** What depends on forwarding. */
export interface Forwarded {
  /** Containers in podman's own networks. */
  readonly hasPodman: boolean;
  /** The engine of containers that are outside the private network. */
  readonly engine?: "podman" | "docker" | undefined;
  /** Of machines, if iptables sees bridged packets. */
  readonly bridges: readonly string[];
}

export interface Blockage {
  readonly found: string;
  readonly remedy: string;
}

const everyMs = 60_000;
/** A name that each engine gives to a bridge, and the pattern for all of them. */
const engineBridges = { podman: { name: "podman1", all: "podman+" }, docker: { name: "br-0", all: "br-+" } } as const;
/** The resolver's port, and the first of the relay's. */
const portsForContainers = [53, 32_001];

/** `listing` is the output of `iptables -S`. */
export function findBlockage(listing: string, forwarded: Forwarded): Blockage | undefined {
  const found = [findForwardBlockage(listing, forwarded), findInputBlockage(listing, forwarded)].filter(
    (each) => each !== undefined,
  );
  if (found.length === 0) return undefined;
  return { found: found.map((each) => each.found).join(", and "), remedy: found.map(({ remedy }) => remedy).join("; ") };
}

/** Only for ufw, whose chains are known. */
function findInputBlockage(listing: string, { engine }: Forwarded): Blockage | undefined {
  const rules = listing.split("\n");
  if (engine === undefined || !rules.includes("-P INPUT DROP") || !/^-A ufw-before-input /m.test(listing)) return undefined;
  const { name, all } = engineBridges[engine];
  // A rule for one source address is for a node or a person.
  const accepts = rules
    .filter((rule) => /^-A (?:INPUT|\S+-input) (?:.* )?-j ACCEPT$/.test(rule) && !/--ctstate|-p icmp| -s \S+\/32 /.test(rule))
    .filter((rule) => !rule.includes(" -i ") || matchesInput(rule, name));
  if (portsForContainers.every((port) => accepts.some((rule) => matchesPort(rule, port)))) return undefined;
  const allow = `ufw allow in on ${all} to any port`;
  return {
    found: "ufw drops containers' calls to the cluster's names and services",
    remedy: `${allow} 53; ${allow} 20000:32767 proto tcp; ${allow} 20000:32767 proto udp`,
  };
}

function matchesPort(rule: string, port: number): boolean {
  const [, list = "0:65535"] = / --dports? (\S+)/.exec(rule) ?? [];
  return list.split(",").some((range) => {
    const [first = 0, last = first] = range.split(":").map(Number);
    return first <= port && port <= last;
  });
}

function findForwardBlockage(listing: string, { hasPodman, bridges }: Forwarded): Blockage | undefined {
  const rules = listing.split("\n");
  if (!rules.includes("-P FORWARD DROP")) return undefined;
  const accepts = rules.filter((rule) => /^-A (?!INPUT|OUTPUT|\S+-(?:in|out)put ).* -j ACCEPT$/.test(rule));
  const admits = (name: string): boolean => accepts.some((rule) => matchesInput(rule, name));
  // With iptables as its firewall, netavark or CNI admits the containers by itself.
  const isPodmanCut = hasPodman && !/^-A FORWARD .*-j (?:NETAVARK_|CNI-)FORWARD$/m.test(listing) && !admits("podman1");
  const admitsBridged = accepts.some((rule) => rule.includes("--physdev-is-bridged"));
  const bridge = admitsBridged ? undefined : bridges.find((name) => !admits(name));
  const hasUfw = /^-A ufw-before-forward /m.test(listing);
  const firewall = `the firewall (${hasUfw ? "ufw" : "iptables, as Docker sets it"})`;
  if (isPodmanCut)
    return {
      found: `${firewall} drops the traffic of podman's containers`,
      remedy: hasUfw
        ? "ufw route allow in on podman+; ufw route allow out on podman+"
        : "iptables -I FORWARD -i podman+ -j ACCEPT; iptables -I FORWARD -o podman+ -j ACCEPT",
    };
  if (bridge === undefined) return undefined;
  return {
    found: `${firewall} drops the traffic of machines on ${bridge}`,
    remedy: hasUfw
      ? `ufw route allow in on ${bridge} out on ${bridge}`
      : `iptables -I FORWARD -i ${bridge} -o ${bridge} -j ACCEPT`,
  };
}

/** A final "+" stands for any rest of a name. The agent's own rule for published ports admits no new connection to the outside. */
function matchesInput(rule: string, name: string): boolean {
  const [, pattern] = /(?<!!) -i (\S+)/.exec(rule) ?? [];
  if (pattern === undefined || rule.includes("--ctstate")) return false;
  return pattern.endsWith("+")
    ? name.startsWith(pattern.slice(0, -1))
    : pattern === name || /^(?:podman\d+podman\d+|br-\w+br-\w+)$/.test(pattern + name);
}

export async function readBlockage(forwarded: Forwarded): Promise<Blockage | undefined> {
  if (process.getuid?.() !== 0 || (forwarded.engine === undefined && forwarded.bridges.length === 0)) return undefined;
  // A host without iptables has no such policy.
  return findBlockage(await runTool("iptables", ["-w", "5", "-S"], { maxBuffer: 2 ** 25 }).catch(() => ""), forwarded);
}

export async function listForwarded(dataDir: string, tasks: readonly Task[]): Promise<Forwarded> {
  const hasContainers = tasks.some(isInEngineNetwork);
  const engine = hasContainers ? chooseEngine(dataDir)?.name : undefined;
  const hasPodman = engine === "podman";
  const machines = tasks.filter(({ nic, furtherNics }) => (nic ?? furtherNics) !== undefined);
  if (machines.length === 0 || !textIn("/proc/sys/net/bridge/bridge-nf-call-iptables").startsWith("1"))
    return { hasPodman, engine, bridges: [] };
  const { furtherTaps, portOf } = await import("./vm/bridge/port.ts");
  const taps = machines.flatMap((task) => [
    ...(task.nic === undefined ? [] : [portOf(task, task.nic).tap]),
    ...furtherTaps(task),
  ]);
  return { hasPodman, engine, bridges: [...new Set(taps.flatMap(readBridge))] };
}

/** A machine that does not run has no tap. */
function readBridge(tap: string): readonly string[] {
  try {
    return [basename(readlinkSync(`/sys/class/net/${tap}/master`))];
  } catch {
    return [];
  }
}

/** Warns once while the firewall cuts off workloads of this node. */
export function watchForwarding(
  dataDir: string,
  tasks: () => readonly Task[],
  log: AgentPorts["log"],
  signal: AbortSignal,
): void {
  let isBlocked = false;
  const check = async (): Promise<void> => {
    const blockage = await readBlockage(await listForwarded(dataDir, tasks()));
    if (blockage !== undefined && !isBlocked)
      log.warn("forwarding-blocked", { why: `${blockage.found}; as root: ${blockage.remedy}` });
    if (blockage === undefined && isBlocked) log.info("forwarding-open", {});
    isBlocked = blockage !== undefined;
  };
  const timer = setInterval(() => void check(), everyMs).unref();
  signal.addEventListener("abort", () => clearInterval(timer));
}
