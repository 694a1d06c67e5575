/** The installer's own network, with busybox and the kernel's Documentation/networking/bonding.rst. */
import { spawn } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { Nic } from "@aether/core/internal/metal/hardware/inventory";
import type { Host } from "../../host/boot/host.ts";
import { findNics } from "../../host/hardware/nics.ts";

export interface ImageNetwork {
  readonly bond?: { readonly mode: string };
  readonly vlan?: number;
  readonly mtu?: number;
  /** With its prefix length. It replaces DHCP, and goes on the first NIC that has a link. */
  readonly address?: string;
  readonly gateway?: string;
  readonly dns?: readonly string[];
}

/** A command, or a value for a file of /sys/class/net. */
export type LinkStep = readonly string[] | { readonly file: string; readonly value: string };

const bond = "bond0";

/** The steps for these NICs, and the interfaces that then ask DHCP. `isFirst`: no NIC has been set up before. */
export function linkSteps(
  network: ImageNetwork,
  nics: readonly string[],
  isFirst: boolean,
): { steps: LinkStep[]; dhcp: string[] } {
  const { mtu, vlan, address } = network;
  const up = (name: string): string[] => ["ip", "link", "set", name, ...(mtu === undefined ? [] : ["mtu", String(mtu)]), "up"];
  const steps: LinkStep[] = isFirst ? [["ip", "link", "set", "lo", "up"]] : [];
  let links = nics;
  if (network.bond === undefined) steps.push(...nics.map(up));
  else {
    const setUp = [
      { file: "bonding_masters", value: `+${bond}` },
      { file: `${bond}/bonding/mode`, value: network.bond.mode },
      { file: `${bond}/bonding/miimon`, value: "100" },
    ];
    steps.push(...(isFirst ? setUp : []), ...nics.map((nic) => ({ file: `${bond}/bonding/slaves`, value: `+${nic}` })), up(bond));
    // The bond gets its VLAN and its DHCP client only once. Later NICs just join it.
    links = isFirst ? [bond] : [];
  }
  if (vlan !== undefined)
    steps.push(
      ...links.flatMap((link) => [
        ["ip", "link", "add", "link", link, "name", `${link}.${vlan}`, "type", "vlan", "id", `${vlan}`],
        up(`${link}.${vlan}`),
      ]),
    );
  return { steps, dhcp: address === undefined ? links.map((link) => topOf(network, link)) : [] };
}

/** The interface that carries the address: the link itself, or its VLAN. */
const topOf = ({ vlan }: ImageNetwork, link: string): string => (vlan === undefined ? link : `${link}.${vlan}`);

/**
 * Which interface gets the image's static address, and the steps that move it there from `holder`, which has it now. The address stays
 * while its NIC has a link.
 */
export function addressSteps(
  network: ImageNetwork,
  nics: readonly Pick<Nic, "name" | "carrier">[],
  holder: string | undefined,
): { holder: string | undefined; steps: LinkStep[] } {
  const { address, gateway } = network;
  const linked = nics.filter(({ carrier }) => carrier).map(({ name }) => name);
  const nic = linked.find((name) => name === holder) ?? linked[0] ?? holder ?? nics[0]?.name;
  const next = network.bond === undefined || nic === undefined ? nic : bond;
  if (address === undefined || next === undefined || next === holder) return { holder, steps: [] };
  const steps = [
    ...(holder === undefined ? [] : [["ip", "addr", "del", address, "dev", topOf(network, holder)]]),
    ["ip", "addr", "add", address, "dev", topOf(network, next)],
    ...(gateway === undefined
      ? []
      : [["ip", gateway.includes(":") ? "-6" : "-4", "route", "replace", "default", "via", gateway]]),
  ];
  return { holder: next, steps };
}

const leaseScript = embed(import.meta.url, "./dhcp-lease.sh");

/** Returns a function that sets up the NICs that have appeared since its last call, and names them. */
export function createNicActivator(
  host: Host,
  network: ImageNetwork,
  warn: (line: string) => void,
): () => Promise<readonly string[]> {
  const known = new Set<string>();
  let holder: string | undefined;
  const script = join(host.root, "run/aether-lease");
  return async () => {
    // A bond takes the address of its first NIC, as in the installed system.
    const nics = findNics(host.root).toSorted((a, b) => (a.mac < b.mac ? -1 : 1));
    const fresh = nics.map(({ name }) => name).filter((name) => !known.has(name));
    const { steps, dhcp } = fresh.length === 0 ? { steps: [], dhcp: [] } : linkSteps(network, fresh, known.size === 0);
    const moved = addressSteps(network, nics, holder);
    ({ holder } = moved);
    if (known.size === 0 && fresh.length > 0) {
      await mkdir(join(host.root, "run"), { recursive: true });
      await writeFile(script, leaseScript, { mode: 0o755 });
      const servers = (network.dns ?? []).map((server) => `nameserver ${server}\n`).join("");
      for (const file of ["run/resolv.0", "etc/resolv.conf"]) await writeFile(join(host.root, file), servers);
    }
    for (const name of fresh) known.add(name);
    for (const step of [...steps, ...moved.steps]) {
      const done = "file" in step ? writeFile(join(host.root, "sys/class/net", step.file), step.value) : host.run(step);
      await done.catch((error: Error) => warn(`network: ${error.message}`));
    }
    for (const name of dhcp)
      // udhcpc stays in the foreground. It sends 8 requests a second apart, and begins again after 3 s.
      spawn("udhcpc", ["-f", "-i", name, "-s", script, "-t", "8", "-T", "1", "-A", "3", "-O", "staticroutes", "-O", "search"], {
        stdio: "ignore",
      })
        .on("error", (error) => warn(`network: ${error.message}`))
        .unref();
    return fresh;
  };
}
