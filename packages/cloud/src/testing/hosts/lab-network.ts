/** The lab's network as shell scripts: one switch, the operator's computer and the machines on it, and no route out. */
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { ContainerEngine } from "./container-hosts.ts";

export interface LabMachine {
  /** NAME.lab resolves to it everywhere in the lab. */
  readonly name: string;
  /**
   * Machine N, from 1, has 192.0.2.(10+N) and 2001:db8::(10+N). "ipv6": only the second. "nat": a router has both and forwards its ports 2222 and
   * 17400 to 22 and 7400 of the machine, which is 10.9.0.(10+N).
   */
  readonly network?: "ipv6" | "nat";
  /** With this the machine can run containers, without limits of CPU and memory, and has ufw, nft and rsync. */
  readonly engine?: ContainerEngine;
  /** The size of its disk, which then lies in memory. Without it, the machines share the disk of the lab's folder. */
  readonly diskGiB?: number;
  /** With this it can mount files, so its volumes get file systems of their own. The kernel frees each device when the machine's mounts end. */
  readonly hasLoopDevices?: true;
}

const lastOf = (at: number): number => 11 + at;

export const addressOf = ({ network }: LabMachine, at: number): string =>
  (network === "ipv6" ? "2001:db8::" : "192.0.2.") + lastOf(at);

/** Defines `space NAME`, which makes a namespace, and `plug NAME LAST [ipv6]`, which connects it to the switch. */
function cableFunctions(delayMs: number): string {
  const slow = `python3 ${quoted(join(import.meta.dirname, "slow-cable.py"))} near port$2 ${delayMs / 2} >/dev/null 2>&1`;
  return `space() { ip netns add $1; ip -n $1 link set lo up; }
plug() {
  ${delayMs === 0 ? "ip link add near type veth peer name port$2" : slow}
  ip link set port$2 netns switch
  ip -n switch link set port$2 master bridge0 txqueuelen 10000 up
  ip link set near netns $1
  ip -n $1 link set near name eth0 txqueuelen 10000 up
  ip -n $1 addr add 2001:db8::$2/64 dev eth0 nodad
  [ "\${3:-}" = ipv6 ] || ip -n $1 addr add 192.0.2.$2/24 dev eth0
}`;
}

/** A namespace on the switch that is no machine, with the addresses 192.0.2.LAST and 2001:db8::LAST. */
export const outsiderScript = (name: string, last: number): string => `${cableFunctions(0)}\nspace ${name}; plug ${name} ${last}`;

/** `delayMs`: one way, between any two. */
export function networkScript(machines: readonly LabMachine[], delayMs: number): string {
  return `${cableFunctions(delayMs)}
space switch
ip -n switch link add bridge0 up type bridge mcast_snooping 0
ip link set lo up
ip netns attach operator 1
plug operator 1
${machines.map((machine, at) => machineScript(machine, lastOf(at))).join("\n")}`;
}

function machineScript({ name, network }: LabMachine, last: number): string {
  if (network !== "nat") return `space ${name}; plug ${name} ${last} ${network ?? ""}`;
  const router = `${name}-router`;
  return `space ${name}; space ${router}; plug ${router} ${last}
ip -n ${router} link add inside up type veth peer name eth0 netns ${name}
ip -n ${router} addr add 10.9.0.1/24 dev inside
ip -n ${name} addr add 10.9.0.${last}/24 dev eth0
ip -n ${name} link set eth0 up
ip -n ${name} route add default via 10.9.0.1
ip netns exec ${router} sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
ip netns exec ${router} nft 'table ip nat {
  chain inward { type nat hook prerouting priority -100; tcp dport 2222 dnat to 10.9.0.${last}:22; tcp dport 17400 dnat to 10.9.0.${last}:7400; }
  chain outward { type nat hook postrouting priority 100; oifname "eth0" snat to 192.0.2.${last}; }
}'`;
}
