/** What can happen only where a daemon owns the container. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { ContainerRuntime } from "../../container/runtime.ts";
import { containerName } from "../../container/podman.ts";
import { noInputs } from "../task.ts";
import { containers, dataDir, exitOf, launch, launcher, logOf, pidOf, sh, taskNamed, untilMatch } from "./stage.ts";

const obedient = [
  "sh",
  "-c",
  "trap 'exit 0' TERM; trap 'echo heard' USR1; trap 'exit 9' USR2; echo up; while :; do sleep 600 & wait $!; done",
];

export async function dockerProbe(): Promise<void> {
  process.env["DOCKER_HOST"] = "unix:///run/nobody.sock";
  assert.match((await containers.probe()) ?? "", /Docker does not answer at \/run\/nobody.sock/);
  delete process.env["DOCKER_HOST"];
  assert.equal(await new ContainerRuntime(dataDir, launcher).probe(), null);
  assert.equal(sh("docker info --format '{{.CgroupDriver}}'"), "systemd");
  await assert.rejects(launch(taskNamed("tagged", {}, { vlan: 20 })), /VLAN 20 under Docker/);
}

export async function lateStart(): Promise<void> {
  const task = taskNamed("late", { command: obedient });
  await launch(task);
  await untilMatch(() => logOf(task), /up\n/);
  sh(`kill -9 ${launcher.locate(task).pid}`);
  // No agent looks: the shim alone ends it, and seals its cgroup.
  sh(`docker wait ${containerName(task)}`);
  assert.throws(() => sh(`docker start ${containerName(task)}`), /cgroup|scope|unit/i);
  assert.equal(logOf(task).match(/^up$/gm)?.length, 1);
  await containers.remove(task);
  assert.equal(sh("docker ps -aq; systemctl list-units --plain --no-legend '*late*.slice'"), "");
}

export async function daemonRestart(): Promise<void> {
  const task = taskNamed("restarted", { command: obedient });
  await launch(task);
  await untilMatch(() => logOf(task), /up\n/);
  sh(`echo '{"live-restore": true}' >/etc/docker/daemon.json; systemctl restart docker`);
  // It has exited with 0, but not because its work was done.
  assert.notEqual((await exitOf(task)).code, 0);

  await containers.start(task, noInputs);
  await untilMatch(() => logOf(task), /(?:up\n.*){2}/s);
  const pid = pidOf(task);
  sh("systemctl restart docker");
  await untilMatch(() => (containers.signal(task, "SIGUSR1"), logOf(task)), /heard\n/);
  assert.equal(pidOf(task), pid);
  containers.signal(task, "SIGUSR2");
  assert.equal((await exitOf(task)).code, 9);
  await containers.remove(task);
}

/** The guest's own address is the one that is denied. */
export async function denied(): Promise<void> {
  const server = createServer((_asked, answer) => answer.end("reached\n"));
  await once(server.listen(18_083, "10.0.2.15"), "listening");
  const command = ["sh", "-c", "busybox timeout 15 busybox wget -qO- http://10.0.2.15:18083/ 2>/dev/null || echo denied"];
  const task = taskNamed("denied", { user: "0", command });
  for (const addresses of ["192.0.2.1,10.0.2.15", "192.0.2.1"]) {
    process.env["AETHER_WORKLOAD_DENY"] = addresses;
    await launch(task);
    await exitOf(task);
  }
  assert.deepEqual(logOf(task).match(/^(?:denied|reached)$/gm), ["denied", "reached"]);
  await containers.remove(task);
}

export async function built(): Promise<void> {
  const image = { digest: `sha256:${"e".repeat(64)}`, name: "app-image.tar" };
  const tag = "localhost/aether-build:0123456789abcdef";
  sh(`mkdir /tmp/app; cd /tmp/app; echo built here >word
    printf 'FROM %s AS app\\nARG TO\\nCOPY word $TO\\n' $(cat /payload/reference) >Appfile
    docker build --tag=${tag} --file=/tmp/app/Appfile --target=app --build-arg=TO=/said /tmp/app
    docker save --output=/tmp/built.tar ${tag}; docker rmi ${tag}`);
  const task = taskNamed("built", { image, command: ["cat", "/said"] }, { artifacts: { [image.digest]: "/tmp/built.tar" } });
  await launch(task);
  assert.equal((await exitOf(task)).code, 0);
  assert.match(logOf(task), /built here\n$/);
  await containers.remove(task);
}
