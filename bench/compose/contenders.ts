/** What can run a project on one machine of the lab. */
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { composeProgram } from "../../packages/cli/src/delivery/compose/testing/oracle.ts";
import type { Operator } from "../../packages/cli/src/testing/operator.ts";
import { formatComposeFile, formatStackFile, type Project } from "./project.ts";

export interface Machine {
  readonly name: string;
  readonly address: string;
}

export interface Contender {
  readonly title: string;
  readonly machine: Machine;
  prepare(): Promise<unknown>;
  deploy(project: Project): Promise<unknown>;
  remove(project: Project): Promise<unknown>;
}

export function aether(title: string, machine: Machine, operator: Operator): Contender {
  return {
    title,
    machine,
    async prepare() {
      rmSync(operator.file);
      await operator.succeed("cluster", "init", operator.file, "--host", `admin@${machine.address}`);
      // The lab has no package source, and the project needs neither restic nor HAProxy.
      writeFileSync(operator.file, readFileSync(operator.file, "utf8").replace("[cloud]\n", "$&standard_packages = false\n"));
      await operator.succeed("cluster", "bootstrap", "--config", operator.file);
      await operator.succeed("ingress", "open", "n1", "--proxy", "builtin");
    },
    deploy(project) {
      const file = join(operator.folder, "compose.yaml");
      writeFileSync(file, formatComposeFile(project));
      return operator.succeed("deploy", file, "--wait", "--timeout", "30s");
    },
    remove: ({ name }) => operator.succeed("app", "remove", name, "--yes"),
  };
}

export function compose(machine: Machine, lab: HostsLab): Contender {
  const run = (line: string) => lab.on(machine.name, `docker compose --file /srv/lab/compose.yaml ${line}`);
  return {
    title: "docker compose up --wait",
    machine,
    prepare() {
      copyFileSync(composeProgram, join(lab.folder, "shared/docker-compose"));
      return lab.on(machine.name, "install -D /srv/lab/docker-compose /usr/libexec/docker/cli-plugins/docker-compose");
    },
    deploy(project) {
      writeFileSync(join(lab.folder, "shared/compose.yaml"), formatComposeFile(project));
      return run("up --wait");
    },
    remove: () => run("down"),
  };
}

export function swarm(machine: Machine, lab: HostsLab): Contender {
  return {
    title: "docker stack deploy",
    machine,
    prepare: () =>
      lab.on(machine.name, `until docker info; do sleep 1; done; docker swarm init --advertise-addr ${machine.address}`),
    deploy(project) {
      writeFileSync(join(lab.folder, "shared/stack.yaml"), formatStackFile(project));
      return lab.on(machine.name, `docker stack deploy --compose-file /srv/lab/stack.yaml ${project.name}`);
    },
    remove: ({ name }) => lab.on(machine.name, `docker stack rm ${name}`),
  };
}
