/** One machine with an engine, in a lab of its own that has a registry, two DNS servers and a web server. All projects run on it side by side. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { containerRoot, laterContainerRoot } from "@aether/cloud/internal/testing/hosts/container-hosts";
import { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import type { Engine } from "../rented/compose-cluster.ts";
import { serveImages } from "../rented/registry.ts";
import { RentedServers } from "../rented/servers.ts";
import { buildProbeImages } from "./image.ts";
import { listProbeIds, probeId, type ProbeProject } from "./projects.ts";
import { parseReports, type Reports } from "./reports.ts";

/** What runs the projects: Compose, or Aether. */
export interface Runner {
  /** Resolves with what the command has printed. */
  up(project: ProbeProject): Promise<string>;
  restart(project: ProbeProject, service: string): Promise<void>;
  readLogs(): Promise<string>;
}

export const machineAddress = "192.0.2.11";

/** A later release of Debian, whose engines are used in place of this computer's release's. */
const release = process.env["AETHER_TEST_DEBIAN"];
export const findRoot = (): Promise<string> => (release === undefined ? containerRoot() : laterContainerRoot(release));

/** A deployment spends most of its time waiting for its verdict. */
const projectsAtOnce = 12;
/** A wait ends without success when nothing has changed for so long. */
const stillMsMax = 45_000;

const outsideScript = `ip address add 192.0.2.2/24 dev eth0
dnsmasq --conf-file=/dev/null --pid-file --no-resolv --no-hosts --local=/#/ --host-record=outside.test,192.0.2.1
mkdir site; printf outside >site/index.html; busybox httpd -p 8000 -h site`;

function describeDevice(kind: string): string {
  const containerEdits = { env: ["DUMMY=given"], deviceNodes: [{ path: "/dev/dummy", hostPath: "/dev/zero" }] };
  return JSON.stringify({ cdiVersion: "0.5.0", kind, devices: [{ name: "all", containerEdits }] });
}

export class ProbeMachine {
  readonly rented: RentedServers;
  /** It has the same path on the operator's computer and on the machine. */
  readonly folder: string;
  /** Of the engine. */
  version = "";
  /** By project, what its start has printed. */
  readonly printed = new Map<string, string>();
  /** Why projects have not started, or not restarted. */
  readonly failures: string[] = [];

  private constructor(lab: HostsLab) {
    this.rented = new RentedServers(lab);
    this.folder = join(lab.folder, "shared");
  }

  static async open(engine: Engine): Promise<ProbeMachine> {
    const lab = await HostsLab.openWithRoot(await findRoot(), [{ name: "alpha", engine, diskGiB: 200 }]);
    const machine = new ProbeMachine(lab);
    await buildProbeImages(join(lab.folder, "images"));
    await serveImages(machine.rented, join(lab.folder, "images"), ["alpha"]);
    await lab.sh(outsideScript);
    machine.version = await machine.run(`mkdir -p ${lab.folder} /etc/cdi; ln -s /srv/lab ${machine.folder}
printf 'nameserver 192.0.2.1\\nnameserver 192.0.2.2\\nsearch lab.test\\n' >/etc/resolv.conf
echo '${describeDevice("example.com/dummy")}' >/etc/cdi/dummy.json
echo '${describeDevice("nvidia.com/gpu")}' >/etc/cdi/gpu.json
${engine} --version`);
    return machine;
  }

  canRun = ({ needsDocker28 }: ProbeProject): boolean => !needsDocker28 || !/^Docker version 2[0-7]\./.test(this.version);

  run = (script: string): Promise<string> => this.rented.lab.on("alpha", `set -e\n${script}`);

  /** The content of all files that `find` lists with these arguments. */
  async readFiles(search: string): Promise<string> {
    await this.run(`find ${search} -exec cat {} + >/srv/lab/found || true`);
    return readFileSync(join(this.folder, "found"), "utf8");
  }

  /** Starts the projects, and then has their services exit or restart as they ask. */
  async start(runner: Runner, projects: readonly ProbeProject[]): Promise<void> {
    await this.#forEach(projects, async (project) => void this.printed.set(project.name, await runner.up(project)));
    const started = projects.filter(({ name }) => this.printed.has(name));
    const probes = started.flatMap((project) => listProbeIds(project));
    const silent = await untilNone(async () => {
      const reports = parseReports(await runner.readLogs());
      return probes.filter((probe) => reports[probe]?.["started"] === undefined);
    });
    this.failures.push(...silent.map((probe) => `${probe} has not reported`));
    await this.#signal("URG", "PROBE_EXIT");
    await this.#forEach(started, async (project) => {
      await Promise.all((project.restarts ?? []).map((service) => runner.restart(project, service)));
    });
  }

  /** Has the probes answer their questions again, and visits the published ports. */
  async ask(runner: Runner, projects: readonly ProbeProject[]): Promise<Reports> {
    const started = projects.filter(({ name }) => this.printed.has(name));
    const asked = started.flatMap((project) => listProbeIds(project, "PROBE_ASK"));
    const before = parseReports(await runner.readLogs());
    let reports = before;
    await this.#signal("WINCH", "PROBE_ASK");
    const visitors = await Promise.all(
      started.filter(({ visits }) => visits !== undefined).map((project) => this.#visit(project)),
    );
    await untilNone(async () => {
      reports = parseReports(await runner.readLogs());
      return asked.filter((probe) => probe in before && reports[probe]?.["answered"] === before[probe]?.["answered"]);
    });
    return { ...reports, ...Object.fromEntries(visitors) };
  }

  async #visit({ name, visits = [] }: ProbeProject): Promise<readonly [string, Reports[string]]> {
    const visit = (port: number) =>
      this.rented.lab.sh(`curl --silent --connect-timeout 2 --max-time 20 ${machineAddress}:${port} || printf nobody`);
    const facts = await Promise.all(visits.map(async (port) => [`port ${port}`, await visit(port)]));
    return [probeId(name, "visitor"), Object.fromEntries(facts)];
  }

  /** To the machine's processes that have this variable. All but the probes ignore both signals. */
  async #signal(signal: "URG" | "WINCH", variable: string): Promise<void> {
    await this.run(
      `for pid in $(grep -slz ^${variable}= /proc/[0-9]*/environ | cut -d/ -f3); do kill -s ${signal} $pid || true; done`,
    );
  }

  /** A failure does not stop the other projects, so that one run shows all. */
  async #forEach(projects: readonly ProbeProject[], act: (project: ProbeProject) => Promise<void>): Promise<void> {
    const waiting = projects.values();
    const work = async (): Promise<void> => {
      for (const project of waiting)
        await act(project).catch((error: unknown) => {
          const failure = `${project.name}: ${String(error).slice(-900)}`;
          this.failures.push(failure);
          process.stderr.write(`${this.version}${failure}\n`);
        });
    };
    await Promise.all(Array.from({ length: projectsAtOnce }, work));
  }
}

/** Asks until the list is empty, or has stopped shrinking. Resolves with the last list. */
export async function untilNone(list: () => Promise<readonly string[]>): Promise<readonly string[]> {
  let left = await list();
  let fewest = left.length;
  let shrunkAt = performance.now();
  while (left.length > 0 && performance.now() - shrunkAt < stillMsMax) {
    await sleep(1_000);
    left = await list();
    if (left.length < fewest) shrunkAt = performance.now();
    fewest = Math.min(fewest, left.length);
  }
  return left;
}
