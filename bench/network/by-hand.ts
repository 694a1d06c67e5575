/** The paths without Aether. The namespaces `client` and `server` have a veth, and WireGuard over it. */
import { execFileSync, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { serverScript } from "./web-server.ts";

export const sh = (script: string): void => void execFileSync("sh", ["-ec", script], { stdio: ["ignore", "ignore", "pipe"] });

export const handNamespace = "/run/netns/client";
export const handTargets = {
  veth: "10.0.0.2",
  proxyByHand: "10.0.0.2:81",
  wireguard: "10.0.1.2",
  wireguardSmall: "10.0.1.3",
} as const;

const proxyConfiguration = `defaults
  mode http
  timeout connect 10s
  timeout client 10s
  timeout server 10s
listen web
  bind :81
  server web 127.0.0.1:80
`;

const wireguardScript = (name: string, own: number, peerName: string, peer: number): string => `
  in_it() { ip netns exec ${name} "$@"; }
  in_it ip link add wg-${name} type wireguard || in_it setsid wireguard-go wg-${name} 2>/dev/null
  in_it wg set wg-${name} private-key ${name}.key listen-port 51820 \\
    peer "$(wg pubkey <${peerName}.key)" endpoint 10.0.0.${peer}:51820 allowed-ips 10.0.1.0/24
  in_it ip address add 10.0.1.${own}/24 dev wg-${name}
  in_it ip link set wg-${name} up`;

/** Each server has a session of its own, as those of a node have, because Linux may share the CPU among sessions. */
export function setUpByHand(hasHaproxy: boolean): void {
  sh(`for name in client server; do ip netns add $name; ip -n $name link set lo up; (umask 077; wg genkey >$name.key); done
    ip -n client link add eth0 up type veth peer name eth0 netns server
    ip -n server link set eth0 up
    ip -n client address add 10.0.0.1/24 dev eth0
    ip -n server address add 10.0.0.2/24 dev eth0
    ${wireguardScript("client", 1, "server", 2)}
    ${wireguardScript("server", 2, "client", 1)}
    ip -n server address add ${handTargets.wireguardSmall}/32 dev wg-server
    ip -n client route add ${handTargets.wireguardSmall} dev wg-client mtu 1280`);
  writeFileSync("haproxy.cfg", proxyConfiguration);
  for (const script of [serverScript, ...(hasHaproxy ? ["exec haproxy -f haproxy.cfg"] : [])])
    spawn("nsenter", ["--net=/run/netns/server", "sh", "-c", script], { detached: true, stdio: ["ignore", "ignore", "inherit"] });
}
