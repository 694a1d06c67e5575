/** Rented servers that all have the same container engine, and on which Compose projects are deployed unchanged. */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, vi } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { projects, type Curl, type Project } from "./projects.ts";
import { applicationsFolder, serveImages, writeCertificate } from "./registry.ts";
import { readFirewallScript, RentedServers } from "./servers.ts";

export type Engine = "podman" | "docker";

/** n1 is the member and the entrance. a1 is neither, so a project's own proxy can have its ports. */
export const nodes = {
  n1: { name: "alpha", address: "192.0.2.11" },
  a1: { name: "beta", address: "192.0.2.12" },
} as const;

/** A Docker host outside the cluster. Only the cluster with podman has one beside it. */
export const oldHost = { name: "old", address: "192.0.2.13" } as const;

const nodeNames = Object.values(nodes).map(({ name }) => name);

/** A machine of the lab keeps its network namespace through a loss of power, and a real one loses all of this. */
export const forgetNetworkScript = (machine: string): string => `ip netns exec ${machine} sh -c '
nft flush ruleset
for link in $(ip -o link | cut -d: -f2 | cut -d@ -f1 | grep -vwE "lo|eth0"); do ip link delete $link 2>/dev/null; done
for rule in $(ip rule | cut -d: -f1 | grep -vxE "0|32766|32767"); do ip rule delete priority $rule; done
ip address flush dev lo; ip address add 127.0.0.1/8 dev lo; ip address add ::1/128 dev lo
echo 0 >/proc/sys/net/ipv4/ip_forward'`;

export const eventually = <T>(check: () => Promise<T>, timeout = 150_000): Promise<T> =>
  vi.waitFor(check, { timeout, interval: 1_000 });

export class ComposeCluster {
  readonly rented: RentedServers;
  readonly engine: Engine;
  #visitorNetwork = "";

  private constructor(rented: RentedServers, engine: Engine) {
    this.rented = rented;
    this.engine = engine;
  }

  static async rent(engine: Engine, root?: string): Promise<ComposeCluster> {
    const machines = nodeNames.map((name) => ({ name, engine, diskGiB: 40 }));
    const beside = engine === "podman" ? [{ name: oldHost.name, engine: "docker" as const }] : [];
    return new ComposeCluster(await RentedServers.rentBare([...machines, ...beside], root), engine);
  }

  /** `images`: the storage of the registry. */
  async form(images: string): Promise<void> {
    const { rented } = this;
    await serveImages(rented, images, this.engine === "podman" ? [...nodeNames, oldHost.name] : nodeNames);
    this.#visitorNetwork = await rented.lab.connectOutsider("visitor", 100);
    await Promise.all(nodeNames.map((name) => this.install(name, "restic")));
    const repositories = Object.keys(projects).map((name) => `/mnt/backups/${name}`);
    await this.onNodes(`mkdir -p ${repositories.join(" ")}\n${readFirewallScript(true)}`);
    await rented.aether(`cluster init ${rented.operator.file} --host admin@${nodes.n1.address} --host admin@${nodes.a1.address}`);
    await rented.aether(`cluster bootstrap --config ${rented.operator.file}`);
    await rented.aether(`cluster scale --agents 1 --host ${nodes.a1.address}`);
  }

  readonly curl: Curl = async (...words) => {
    const options = ["--silent", "--show-error", "--fail-with-body", "--max-time", "45", "--noproxy", "*"];
    const { stdout } = await promisify(execFile)("nsenter", [
      `--net=${this.#visitorNetwork}`,
      "curl",
      ...options,
      ...words,
    ]).catch((error: { stdout: string; stderr: string }) => {
      throw new Error(`${words.at(-1)}: ${error.stderr.trim()} ${error.stdout.slice(-1_000)}`);
    });
    return stdout;
  };

  /** Copies a program of this computer to a machine that lacks it, since the lab has no package sources. */
  async install(machine: string, program: string, name = program): Promise<void> {
    await this.rented.lab.sh(
      `sh machine.sh ${machine} run '[ -x /usr/bin/${name} ] || cat >/usr/bin/${name}; chmod +x /usr/bin/${name}' <"$(command -v ${program})"`,
    );
  }

  onNodes(script: string): Promise<readonly string[]> {
    return Promise.all(nodeNames.map((name) => this.rented.lab.on(name, script)));
  }

  /** On the operator's computer. */
  folderOf({ name }: Pick<Project, "name">): string {
    return join(this.rented.operator.folder, name);
  }

  /** The project as its owner has it, with the certificate that the repository cannot hold. */
  async checkOut(project: Project): Promise<void> {
    const folder = this.folderOf(project);
    cpSync(join(applicationsFolder, project.name), folder, { recursive: true });
    if (!readFileSync(join(folder, "compose.yaml"), "utf8").includes("./certs")) return;
    mkdirSync(join(folder, "certs"));
    await writeCertificate(join(folder, "certs/site"), `${project.name}.example.com`);
  }

  edit(project: Project, file: string, before: string, after: string): void {
    const path = join(this.folderOf(project), file);
    const text = readFileSync(path, "utf8");
    expect(text).toContain(before);
    writeFileSync(path, text.replace(before, after));
  }

  deploy(project: Pick<Project, "name">, ...flags: readonly string[]): Promise<string> {
    return this.rented.aether(["deploy", join(this.folderOf(project), "compose.yaml"), "--wait", ...flags].join(" "));
  }

  /** Where visitors reach the project. */
  async findAddress({ name, publisher }: Pick<Project, "name" | "publisher">): Promise<string> {
    if (publisher === undefined) return nodes.n1.address;
    const { instances } = await this.rented.operator.json<WorkloadShown>("workload", "show", `${name}/${publisher}`);
    return instances[0]?.node === "n1" ? nodes.n1.address : nodes.a1.address;
  }

  /** For each service, the tick of the kernel's clock at which its container has started. */
  readStartTimes(services: readonly string[]): Promise<readonly string[]> {
    const readStartTime = async (service: string) =>
      (await this.rented.aether(`exec ${service} -- cat /proc/1/stat`)).split(" ")[21];
    return Promise.all(services.map(async (service) => `${service} ${await readStartTime(service)}`));
  }

  async listVolumes({ name }: Project): Promise<readonly string[]> {
    const { volumes } = await this.rented.operator.json<{ volumes: { fullName?: string }[] }>("volume", "list");
    return volumes.map(({ fullName = "" }) => fullName).filter((fullName) => fullName.startsWith(`${name}/`));
  }

  /** Both at once, and without a shutdown. */
  async rebootNodes(): Promise<void> {
    const { lab } = this.rented;
    await Promise.all(nodeNames.map((name) => lab.powerOff(name)));
    await Promise.all(nodeNames.map((name) => lab.sh(forgetNetworkScript(name))));
    await Promise.all(nodeNames.map((name) => lab.powerOn(name)));
  }

  /** What helps to understand a failed step. */
  async describe(services: readonly string[]): Promise<string> {
    const ofServices = services.flatMap((service) => [`workload show ${service}`, `logs ${service} --limit 12`]);
    const lines = ["health", "workload list", "volume list", ...ofServices];
    const answers = await Promise.all(lines.map((line) => this.rented.operator.run(...line.split(" "))));
    const journals = await this.onNodes("hostname; journalctl --no-pager --lines 15 --unit aetherd-agent --unit docker");
    return [...answers.map(({ stdout, stderr }, at) => `$ aether ${lines[at]}\n${stdout}${stderr}`), ...journals].join("\n");
  }
}
