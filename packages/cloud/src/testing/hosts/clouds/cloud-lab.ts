/** A hosts lab with clouds in it, and with the little of the internet that their machines need. See docs/internals/testing/faults.md. */
import { spawnSync } from "node:child_process";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { HostsLab, labObstacle } from "../lab.ts";
import { packageHost, packageSource, servePackages } from "../package-source.ts";
import { apiRelayScript, cloudSites, packageHostName, relayScript, routerScript, routesScript } from "./cloud-network.ts";
import { LabCloud } from "./lab-cloud.ts";
import { cloudRoot } from "./machine-disk.ts";

/** A machine outside the clouds, which takes SFTP with the lab's key. */
export const backupServer = { name: "backups", address: "192.0.2.11" } as const;

/** The lab's name server also has Hetzner's addresses, which user data names. The lab has no route to the real ones. */
const vendorNameServers = ["185.12.64.1", "185.12.64.2"];

/** Why there can be no clouds with real machines on this computer, or null. */
export function cloudLabObstacle(): string | null {
  const env = { PATH: `${process.env["PATH"]}:/usr/sbin` };
  const programs = ["socat", "busybox", "dnsmasq", "dpkg-scanpackages", "curl", "xfs_io"];
  const missing = programs.find((name) => spawnSync("which", [name], { env }).status !== 0);
  return labObstacle() ?? (missing === undefined ? null : `it needs ${missing}`);
}

export class CloudLab {
  readonly hosts: HostsLab;
  readonly clouds: LabCloud[] = [];

  private constructor(hosts: HostsLab) {
    this.hosts = hosts;
  }

  static async open(): Promise<CloudLab> {
    const [root] = await Promise.all([cloudRoot(), packageSource()]);
    const lab = new CloudLab(await HostsLab.openWithRoot(root, [{ name: backupServer.name }]));
    try {
      await servePackages(lab.hosts);
      await lab.hosts.sh(["operator", backupServer.name, packageHost.name].map(routesScript).join("\n"));
      await lab.hosts.sh(nameServerScript);
      return lab;
    } catch (error) {
      await lab.close();
      throw error;
    }
  }

  async addCloud(): Promise<LabCloud> {
    const site = cloudSites[this.clouds.length];
    if (site === undefined) throw new Error(`a lab has room for ${cloudSites.length} clouds`);
    const cloud = new LabCloud(this.hosts, site);
    this.clouds.push(cloud);
    await this.connectOutsider(site.name, site.last);
    await this.hosts.sh(`${relayScript(site.name, `192.0.2.${site.last}`, site.apiPort, `UNIX-CONNECT:${site.name}.socket`)}
${apiRelayScript(site, "operator")}
${routerScript(site)}
${vendorNameServers.map((address) => `ip -n ${site.name} route add ${address} via ${packageHost.address}`).join("\n")}`);
    return cloud;
  }

  /** As {@link HostsLab.connectOutsider}, with routes to the clouds' public addresses. */
  async connectOutsider(name: string, last: number): Promise<string> {
    const network = await this.hosts.connectOutsider(name, last);
    await this.hosts.sh(routesScript(name));
    return network;
  }

  /** The lab's own faults, and the end of each machine's journals. */
  async describe(): Promise<string> {
    const machines = this.clouds.flatMap((cloud) => [...cloud.machines.values()]);
    const journals = machines.map(async ({ name, hostname, publicIp, privateIp }) => {
      const journal = await this.hosts.on(name, journalsScript).catch((error: unknown) => `no console: ${errorText(error)}`);
      return `=== ${name}: ${hostname}, public ${publicIp}, private ${privateIp}\n${journal}`;
    });
    return [...this.clouds.flatMap(({ faults }) => [...faults]), ...(await Promise.all(journals))].join("\n");
  }

  async close(): Promise<void> {
    await Promise.all(this.clouds.map((cloud) => cloud.close()));
    await this.hosts.close();
  }
}

/** It logs to syslog. dnsmasq gives a log file to the user `nobody`, and would do so with this computer's /dev/null. */
const nameServerScript = `${vendorNameServers.map((address) => `ip -n ${packageHost.name} address add ${address} dev lo`).join("\n")}
nsenter --net=/run/netns/${packageHost.name} dnsmasq --conf-file=/dev/null --pid-file --no-resolv --no-hosts \\
  --local='/#/' --host-record=${packageHostName},${packageHost.address}`;

const journalsScript = `systemctl --failed --no-legend
journalctl --quiet --no-hostname --lines 8 --unit cloud-final --unit aether-packages
for unit in aetherd aetherd-agent; do journalctl --quiet --no-hostname --unit $unit | grep -v ' container exec' | tail -n 20; done`;
