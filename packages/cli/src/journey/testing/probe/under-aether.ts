/** A cluster of one server with the private network, behind the manual's firewall. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Engine } from "../rented/compose-cluster.ts";
import { readFirewallScript } from "../rented/servers.ts";
import { machineAddress, type ProbeMachine, type Runner } from "./machine.ts";
import { writeProject } from "./projects.ts";

export async function formCluster(machine: ProbeMachine, engine: Engine): Promise<Runner> {
  const { rented } = machine;
  const { operator } = rented;
  // The port is that of the project with the host's network.
  await machine.run(`${readFirewallScript(true)}\nufw allow 8090/tcp`);
  await rented.aether(`cluster init ${operator.file} --host admin@${machineAddress}`);
  // The lab has no packages for a later Debian, and no project needs restic or HAProxy.
  writeFileSync(operator.file, readFileSync(operator.file, "utf8").replace("[cloud]\n", "$&standard_packages = false\n"));
  await rented.aether(`cluster bootstrap --config ${operator.file}`);
  await rented.aether("ingress open n1 --proxy builtin");
  await rented.aether("node label n1 allow-member-access=yes");
  await rented.aether("tenant set blue --cpu 1");
  // The operator's computer has no engine, so the machine's builds.
  const builder = join(rented.lab.bin, "builder");
  writeFileSync(builder, `#!/bin/sh\nexec machine alpha run "${engine} $*"\n`, { mode: 0o755 });
  Object.assign(operator.env, { AETHER_BUILD_ENGINE: builder, TMPDIR: machine.folder });
  return {
    async up(project) {
      if (project.grant !== undefined) await rented.aether(`app access grant ${project.name} ${project.grant}`);
      return rented.aether(`deploy ${writeProject(project, machine.folder)} --wait`);
    },
    restart: async ({ name }, service) => void (await rented.aether(`workload restart ${name}/${service}`)),
    // `aether logs` would take a process for each project, and needs the agent.
    readLogs: () => machine.readFiles("/var/lib/aether* -name output.log"),
  };
}
