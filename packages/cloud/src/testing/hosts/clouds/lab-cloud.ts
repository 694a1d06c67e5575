/** One vendor in the lab: the machines that its fake orders, its API and metadata services, and its router. */
import { once } from "node:events";
import type { Server } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { createFakeServer, type VendorFake } from "../../http-fake.ts";
import type { BalancedPort, Boot, MachineAddresses, MachineNetwork, Machines, Traffic } from "../../machines.ts";
import type { HostsLab } from "../lab.ts";
import { connectScript, disconnectScript, privatePrefix, type CloudMachine, type CloudSite } from "./cloud-network.ts";
import { LabDisks } from "./lab-disks.ts";
import { diskScript } from "./machine-disk.ts";
import { formatRouterRules } from "./router-rules.ts";

export interface CloudServices {
  readonly api: VendorFake;
  /** Below which path the API is. */
  readonly prefix: string;
  /** By the id of the machine that asks. */
  readonly metadataOf: (id: string) => VendorFake | undefined;
  /** For every service of every machine. */
  readonly machineEnv: Readonly<Record<string, string>>;
  readonly traffic: () => Traffic;
}

const plainNetwork: MachineNetwork = { publicAddress: "direct", hasPrivateAddress: false, hasDefaultRoute: true };
const plainDiskGiB = 40;
const numberMax = 250;
const rulesEveryMs = 250;
const healthEveryMs = 2_000;

export class LabCloud implements Machines {
  /** Those that are not destroyed, by the vendor's id. */
  readonly machines = new Map<string, CloudMachine>();
  /** What the lab itself has failed to do. */
  readonly faults = new Set<string>();
  /** On the operator's computer and on each machine. */
  readonly apiOrigin: string;
  /** On each machine. Nothing answers there on the operator's computer. */
  readonly metadataOrigin: string;
  readonly devices: LabDisks;
  readonly #lab: HostsLab;
  readonly #site: CloudSite;
  readonly #servers: Server[] = [];
  readonly #poweredOn = new Set<CloudMachine>();
  /** The last act on each machine. The next one waits for it. */
  readonly #acts = new Map<CloudMachine, Promise<void>>();
  readonly #loops: Promise<void>[] = [];
  #services: CloudServices | undefined;
  #healthyTargets: ReadonlySet<string> = new Set();
  #appliedRules = "";
  #lastNumber = 10;
  #isClosed = false;

  constructor(lab: HostsLab, site: CloudSite) {
    this.#lab = lab;
    this.#site = site;
    this.devices = new LabDisks(lab, {
      site: site.name,
      findMachine: (id) => this.machines.get(id),
      lastActOn: (machine) => this.#acts.get(machine),
      recordFault: this.#recordFault,
    });
    this.apiOrigin = `http://127.0.0.1:${site.apiPort}`;
    this.metadataOrigin = `http://127.0.0.1:${site.metadataPort}`;
  }

  /** A fake is made with its machines, so it can be served only afterwards. */
  async serve(services: CloudServices): Promise<void> {
    this.#services = services;
    await this.#listen(this.#site.name, services.api, services.prefix);
    this.#loops.push(this.#repeat(rulesEveryMs, () => this.#applyRules(services.traffic())));
    this.#loops.push(this.#repeat(healthEveryMs, () => this.#checkTargets(services.traffic().balancedPorts)));
  }

  readonly boot = (boot: Boot): string | null => {
    const machine = this.#describe(boot);
    this.machines.set(boot.id, machine);
    this.#enqueue(boot.id, async () => {
      await this.#lab.sh(diskScript(machine, this.#services?.machineEnv ?? {}));
      const metadata = this.#services?.metadataOf(boot.id);
      if (metadata !== undefined) await this.#listen(machine.name, metadata, "");
      await this.#powerOn(machine);
    });
    return machine.publicIp ?? machine.privateIp;
  };

  readonly start = (id: string): void => this.#enqueue(id, (machine) => this.#powerOn(machine));

  readonly stop = (id: string, how: "graceful" | "hard"): void => this.#enqueue(id, (machine) => this.#powerOff(machine, how));

  readonly destroy = (id: string): void => {
    this.#enqueue(id, async (machine) => {
      await this.#powerOff(machine, "hard");
      await this.#lab.sh(`umount --lazy machines/${machine.name}`);
    });
    this.machines.delete(id);
  };

  readonly addressesOf = (id: string): MachineAddresses => {
    const machine = this.machines.get(id);
    return { publicIp: machine?.publicIp ?? null, privateIp: machine?.privateIp ?? null };
  };

  readonly reserveAddress = (): string => `${this.#site.publicPrefix}.${this.#takeNumber()}`;

  /** Resolves when each machine has the power and the disks that were last asked for. */
  async settled(): Promise<void> {
    await Promise.all([...this.#acts.values(), this.devices.settled()]);
  }

  /** The machines end with the lab. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.devices.close();
    for (const server of this.#servers) server.close().closeAllConnections();
    await Promise.all([...this.#loops, this.settled()]);
  }

  #describe({ id, name, userData, diskGiB = plainDiskGiB, network = plainNetwork }: Boot): CloudMachine {
    const number = this.#takeNumber();
    return {
      id,
      hostname: name.replaceAll(/[^a-z\d-]/gi, "-").slice(0, 63),
      name: `${this.#site.name}${number}`,
      number,
      userData,
      diskGiB,
      network,
      publicIp: network.publicAddress === "none" ? null : `${this.#site.publicPrefix}.${number}`,
      privateIp: network.hasPrivateAddress ? `${privatePrefix}.${number}` : null,
    };
  }

  #takeNumber(): number {
    if (this.#lastNumber === numberMax) throw new Error("this cloud of the lab has given out all its addresses");
    return ++this.#lastNumber;
  }

  #enqueue(id: string, act: (machine: CloudMachine) => Promise<void>): void {
    const machine = this.machines.get(id);
    if (machine === undefined || this.#isClosed) return;
    const earlier = this.#acts.get(machine) ?? Promise.resolve();
    this.#acts.set(machine, earlier.then(() => act(machine)).catch(this.#recordFault));
  }

  async #powerOn(machine: CloudMachine): Promise<void> {
    if (this.#poweredOn.has(machine)) return;
    await this.#lab.sh(`${connectScript(this.#site, machine)}\nsh machine.sh ${machine.name} on`);
    this.#poweredOn.add(machine);
  }

  async #powerOff(machine: CloudMachine, how: "graceful" | "hard"): Promise<void> {
    if (!this.#poweredOn.delete(machine)) return;
    const power = `sh machine.sh ${machine.name}`;
    const shutdown = `if ${power} soft; then for _ in $(seq 60); do ${power} status | grep -q 'is on' || break; sleep 0.5; done; fi`;
    await this.#lab.sh(`${how === "graceful" ? shutdown : ""}\n${power} off\n${disconnectScript(this.#site, machine)}`);
  }

  /** This process is outside the lab's network, and a socket file reaches it from every namespace. */
  async #listen(name: string, fake: VendorFake, prefix: string): Promise<void> {
    const server = createFakeServer(fake, prefix).listen(join(this.#lab.folder, `${name}.socket`));
    this.#servers.push(server);
    await once(server, "listening");
  }

  async #repeat(everyMs: number, act: () => Promise<void>): Promise<void> {
    while (!this.#isClosed) {
      await act().catch(this.#recordFault);
      await sleep(everyMs);
    }
  }

  async #applyRules(traffic: Traffic): Promise<void> {
    const balancedPorts = traffic.balancedPorts.map((port) => ({
      ...port,
      targets: port.targets.filter((id) => this.#healthyTargets.has(targetKey(id, port))),
    }));
    const rules = formatRouterRules([...this.machines.values()], { ...traffic, balancedPorts });
    if (rules === this.#appliedRules) return;
    await this.#lab.sh(`printf '%s\\n' ${quoted(rules)} | ip netns exec ${this.#site.name} nft --file -`);
    this.#appliedRules = rules;
  }

  async #checkTargets(ports: readonly BalancedPort[]): Promise<void> {
    const checks = ports.flatMap((port) =>
      [...this.#poweredOn]
        .filter(({ id }) => port.targets.includes(id))
        .map((machine) => healthCheckScript(this.#site, machine, port)),
    );
    const passed = checks.length === 0 ? "" : await this.#lab.sh(`${checks.join("\n")}\nwait`);
    this.#healthyTargets = new Set(passed.split("\n"));
  }

  readonly #recordFault = (error: unknown): void => void this.faults.add(errorText(error));
}

const targetKey = (id: string, { targetPort }: BalancedPort): string => `${id} ${targetPort}`;

/** Prints the target's key if the target accepts a connection through its firewall. */
function healthCheckScript(site: CloudSite, machine: CloudMachine, port: BalancedPort): string {
  // On a real machine, Google's guest agent adds this route.
  const acceptAddress = `ip -n ${machine.name} route replace local ${port.address} dev eth0 &&`;
  const connect = `nsenter --net=/run/netns/${site.name} busybox nc -w 1 ${machine.privateIp ?? machine.publicIp} ${port.targetPort} -e true`;
  return `${port.keepsDestination ? acceptAddress : ""} ${connect} && echo ${quoted(targetKey(machine.id, port))} &`;
}
