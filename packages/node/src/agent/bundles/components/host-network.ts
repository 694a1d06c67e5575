/**
 * What of a role configures the host's network. A removal leaves it: the host's earlier configuration may no longer fit its cables, and
 * unlike sshd's settings a network cannot be tried before it is in place.
 */
import type { LauncherHost, Step } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";

const services = [
  "systemd-networkd",
  "systemd-resolved",
  "NetworkManager",
  "networking",
  "network",
  "netplan",
  "ifup",
  "dhcpcd",
  "wpa_supplicant",
  "wg-quick",
];
const unitPattern = String.raw`(?:${services.join("|")})(?:[-@][^/]*)?\.(?:service|socket)`;

const networkPaths: readonly RegExp[] = [
  /^\/(?:etc|lib|usr\/lib)\/(?:netplan|systemd\/network|NetworkManager)\//,
  /^\/etc\/(?:network|sysconfig\/network-scripts|networkd-dispatcher|iproute2|wpa_supplicant|wireguard)\//,
  /^\/etc\/systemd\/(?:networkd|resolved)\.conf(?:$|\.d\/)/,
  /^\/etc\/(?:resolv\.conf|dhcpcd\.conf|dhcp\/dhclient\.conf)$/,
  // Such as 99-disable-network-config.cfg, without which cloud-init writes its own network again.
  /^\/etc\/cloud\/cloud\.cfg\.d\/[^/]*network/,
  new RegExp(String.raw`/systemd/system/${unitPattern}(?:$|\.d/)`),
];

export const isNetworkFile = (path: string): boolean => networkPaths.some((pattern) => pattern.test(path));

export const isNetworkUnit = (name: string): boolean => new RegExp(`^${unitPattern}$`).test(name);

/** udev(7): `NAME=` renames only network interfaces, and the network's files find an interface by its name. */
export const namesInterface = (rules: string): boolean => /^[^#\n]*\bNAME\s*:?=\s*"/m.test(rules);

/** No reading recognises every compiled program that holds the network. So a step that costs the host its default route fails, and is undone. */
export function guardingRoutes(host: LauncherHost, step: Step): Step {
  const apply: Step["apply"] = async (change) => {
    const before = await listRoutedFamilies(host);
    await step.apply(change);
    const after = await listRoutedFamilies(host);
    const lost = before.find((family) => !after.includes(family));
    if (lost === undefined) return;
    const hint = "first give the host a network configuration of its own, outside the role's files";
    throw new LauncherFault("component", `the host had no IPv${lost} default route after this step: ${step.text}`, hint);
  };
  return { ...step, apply };
}

/** The versions of IP for which the host has a default route. */
async function listRoutedFamilies(host: LauncherHost): Promise<readonly number[]> {
  const families: number[] = [];
  for (const family of [4, 6])
    if ((await host.run(["ip", `-${family}`, "route", "show", "default"])).stdout.trim() !== "") families.push(family);
  return families;
}
