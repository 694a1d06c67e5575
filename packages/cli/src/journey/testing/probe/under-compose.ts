/** What the probes report under `docker compose up`. */
import { hash } from "node:crypto";
import { copyFileSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { labCache } from "@aether/cloud/internal/testing/hosts/debian-root";
import { composeProgram } from "../../../delivery/compose/testing/oracle.ts";
import { findRoot, ProbeMachine, untilNone, type Runner } from "./machine.ts";
import { probeFolder, writeProject, type ProbeProject } from "./projects.ts";
import { formatDifferences, listUnmet, projectOf, type Reports } from "./reports.ts";

/** Docker's own pools are enough for only 30 networks. */
const daemonSettings = { "default-address-pools": [{ base: "172.20.0.0/16", size: 24 }] };

/** A project's reports are kept until it, the probe, Compose or the machine changes, or this computer boots. */
export async function recordUnderCompose(projects: readonly ProbeProject[]): Promise<Reports> {
  const files = [join(probeFolder, "probe.sh"), join(import.meta.dirname, "image.ts"), "/proc/sys/kernel/random/boot_id"];
  const setting = [basename(await findRoot()), statSync(composeProgram).size, ...files.map((file) => readFileSync(file, "utf8"))];
  const fileOf = (project: ProbeProject): string => join(labCache, `probe-${hash("sha256", JSON.stringify([setting, project]))}`);
  const compared = projects.filter(({ onlyAether }) => !onlyAether);
  const missing = compared.filter((project) => !existsSync(fileOf(project)));
  if (missing.length > 0)
    await runProjects(missing, (project, reports) => writeFileSync(fileOf(project), JSON.stringify(reports)));
  return Object.assign({}, ...compared.map((project) => JSON.parse(readFileSync(fileOf(project), "utf8"))));
}

async function runProjects(
  wanted: readonly ProbeProject[],
  keep: (project: ProbeProject, reports: Reports) => void,
): Promise<void> {
  const machine = await ProbeMachine.open("docker");
  try {
    const runner = await installCompose(machine);
    const projects = wanted.filter(machine.canRun);
    await machine.start(runner, projects);
    let reports: Reports = {};
    const unmet = await untilNone(async () => {
      reports = await machine.ask(runner, projects);
      const started = projects.filter(({ name }) => machine.printed.has(name));
      return formatDifferences(started.flatMap((project) => listUnmet(project, reports)));
    });
    for (const project of wanted) {
      const hasFailed = machine.failures.some((failure) => failure.startsWith(project.name));
      if (machine.canRun(project) && (hasFailed || listUnmet(project, reports).length > 0)) continue;
      keep(project, Object.fromEntries(Object.entries(reports).filter(([probe]) => projectOf(probe) === project.name)));
    }
    const faults = [...machine.failures, ...unmet];
    if (faults.length > 0) throw new Error(`under Compose with ${machine.version}${faults.join("\n")}`);
  } finally {
    await machine.rented.close();
  }
}

async function installCompose(machine: ProbeMachine): Promise<Runner> {
  copyFileSync(composeProgram, join(machine.folder, "docker-compose"));
  await machine.run(`install -D /srv/lab/docker-compose /usr/libexec/docker/cli-plugins/docker-compose
echo '${JSON.stringify(daemonSettings)}' >/etc/docker/daemon.json; systemctl restart docker`);
  const compose = ({ name }: ProbeProject, line: string) =>
    machine.run(`cd /srv/lab/${name}; DOCKER_BUILDKIT=0 docker compose ${line}`);
  return {
    async up(project) {
      writeProject(project, machine.folder);
      if (project.prepare !== undefined) await machine.run(project.prepare);
      return compose(project, "up --detach");
    },
    restart: async (project, service) => void (await compose(project, `restart ${service}`)),
    async readLogs() {
      const entries = (await machine.readFiles("/var/lib/docker/containers -name '*-json.log'")).match(/^\{.*\}$/gm) ?? [];
      return entries.map((entry) => (JSON.parse(entry) as { readonly log: string }).log).join("");
    },
  };
}
