import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { buffer, text } from "node:stream/consumers";
import { textIn } from "@aether/system/internal/read-or-empty";
import { rewriteFile } from "../../../resources/rewrite-file.ts";
import { ContainerRuntime } from "../../container/runtime.ts";
import { Runtimes } from "../../list.ts";
import { runTrial } from "../../trials/run-trial.ts";
import { noInputs } from "../task.ts";
import {
  archiveDigest,
  containers,
  dataDir,
  engine,
  exitOf,
  images,
  launch,
  launcher,
  logOf,
  MiB,
  sh,
  taskNamed,
  untilMatch,
} from "./stage.ts";

const { records, storage, leftovers, removeImages } = {
  podman: {
    records: "images",
    storage: "/var/lib/containers",
    leftovers: "podman ps -aq; podman secret ls -q",
    removeImages: "podman rmi --all",
  },
  docker: {
    records: "docker-images",
    storage: "/var/lib/docker /var/lib/containerd",
    leftovers: "docker ps -aq",
    removeImages: "docker rmi --force $(docker images -aq)",
  },
}[engine];
const odd = '/tmp/a b,ro=false:"c"';
const environment = { TOKEN: ` hidden "$x" #ü\\`, KEY: "hidden\r\nlines\n", CONTAINERS_CONF: "/nowhere" };
const ofAllProcesses = (file: string): string =>
  readdirSync("/proc")
    .map((pid) => textIn(`/proc/${pid}/${file}`))
    .join("\n");

const web = () =>
  taskNamed(
    "web",
    {
      user: "4321",
      ports: [{ name: "http", protocol: "http", to: 8080 }],
      volumes: [{ name: "data", path: "/data", sizeBytes: MiB, driver: "folder" }],
      mounts: [{ source: odd, path: odd, readOnly: true }],
    },
    { ports: { http: 18_080 }, volumes: { data: { type: "folder", path: "/tmp/volume" } } },
  );

export async function probe(): Promise<void> {
  sh("mount -t tmpfs hybrid /sys/fs/cgroup");
  assert.match((await containers.probe().finally(() => sh("umount /sys/fs/cgroup"))) ?? "", /need cgroup v2/);
  sh("mv /bin/crun /bin/crun.away");
  const lack = await new Runtimes(dataDir).findLack("containers", null).finally(() => sh("mv /bin/crun.away /bin/crun"));
  assert.match(lack ?? "", /crun/);
  // `Trials` would call it slow after a minute, which an emulated podman may need.
  await runTrial({ dataDir, launcher, feature: "containers" });
  assert.equal(await new ContainerRuntime(dataDir, launcher).probe(), null);
}

export async function serve(): Promise<void> {
  sh(`mkdir /tmp/volume; mkdir -m 777 '${odd}'; echo mounted >'${odd}/file'`);
  writeFileSync("/run/given", "given\n", { mode: 0o600 });
  assert.deepEqual(await containers.observe(web()), { state: "absent" });
  await launch(web(), { ...noInputs, environment, files: [{ source: "/run/given", path: "/etc/app/given", mode: 0o600 }] });
  await untilMatch(() => sh("wget -qO- http://127.0.0.1:18080/ || :"), /Hello from a container/);
  await untilMatch(() => logOf(web()), /response:200/);
  assert.doesNotMatch(ofAllProcesses("cmdline"), /hidden/);
}

export async function exec(): Promise<void> {
  const script = `cat >&2; id -u; printf '%s|%s' "$TOKEN" "$KEY"; cd /sys/fs/cgroup; cat cpu.max memory.max /etc/app/given "$0/file"
    touch "$0/new" 2>/dev/null || echo read-only; echo kept >/data/file; exit 3`;
  const bytes = Buffer.from([0, 16, 17, 255, 13, 10]);
  const piped = await containers.exec(web(), noInputs, { command: ["sh", "-c", script, odd] });
  piped.stdin.end(bytes);
  assert.deepEqual(await Promise.all([text(piped.stdout), buffer(piped.stderr), piped.exited]), [
    `4321\n${environment.TOKEN}|${environment.KEY}90000 100000\n${32 * MiB}\ngiven\nmounted\nread-only\n`,
    bytes,
    3,
  ]);

  const [layer] = await containers.foldersOf(web());
  assert.match(sh(`ls '${layer}'`), /^etc$/m);

  const shell = await containers.exec(web(), noInputs, { command: [], terminal: { name: "vt100", columns: 91, rows: 33 } });
  let screen = "";
  shell.stdout.on("data", (chunk: Buffer) => (screen += chunk.toString()));
  await untilMatch(() => screen, /\$ /);
  shell.stdin.write("trap '' HUP; while sleep 0.3; do echo $TERM $(stty size); done\n");
  await untilMatch(() => screen, /vt100 33 91/);
  shell.resize({ columns: 70, rows: 20 });
  await untilMatch(() => screen, /vt100 20 70/);
  shell.kill();
  await untilMatch(() => String(ofAllProcesses("environ").includes("TERM=vt100")), /false/);
}

export async function stop(): Promise<void> {
  sh(`touch -d '2 hours ago' '${dataDir}'/${records}/*`);
  await images().removeUnused();
  assert.equal((await containers.observe(web())).state, "running");
  await containers.stop(web(), 300_000);
  assert.deepEqual(await exitOf(web()), { code: 0, signal: null, oom: false });
  await containers.remove(web());
  assert.equal(readFileSync("/tmp/volume/file", "utf8"), "kept\n");
  assert.equal(sh(`iptables -t nat -S | grep 18080 || :; ${leftovers}`), "");
}

/** What a workload prints is in its log. The layers are not searched: an image is large, and mounts show in them. */
const findPlanted = (): string =>
  sh(
    `grep -rlsa planted- ${storage} '${dataDir}' --exclude=output.log -D skip --exclude-dir='overlay' --exclude-dir=overlay2 || :`,
  );

export async function reload(): Promise<void> {
  const script = "trap 'echo hup $(cat /key)' HUP; echo start $(cat /key); while :; do sleep 600 & wait $!; done";
  const task = taskNamed("reloading", { user: "4321", command: ["sh", "-c", script] });
  const source = `${launcher.runFolder(task)}/file-0`;
  writeFileSync(source, "planted-first", { mode: 0o400 });
  await launch(task, { ...noInputs, files: [{ source, path: "/key", mode: 0o400 }] });
  await untilMatch(() => logOf(task), /start planted-first\n/);
  await rewriteFile(source, Buffer.from("planted-2"), true);
  containers.signal(task, "SIGHUP");
  await untilMatch(() => logOf(task), /hup planted-2\n/);
  assert.equal(findPlanted(), "");
  await containers.stop(task, 0);
  await containers.remove(task);
}

export async function secretVariables(): Promise<void> {
  const template = { KEY: "${secrets:key}", EMPTY: "${secrets:empty}" };
  const script = 'trap "exit 7" TERM; echo "has $KEY,$EMPTY"; sleep 600 & wait';
  const task = taskNamed("keeper", { user: "4321", command: ["sh", "-c", script], environment: template });
  await launch(task, { ...noInputs, environment: { KEY: "planted-one", EMPTY: "" } });
  await untilMatch(() => logOf(task), /has planted-one,\n/);
  const shell = await containers.exec(task, noInputs, { command: ["sh", "-c", 'echo "$KEY"; cat /sys/fs/cgroup/memory.max'] });
  shell.stdin.end();
  assert.equal(await text(shell.stdout), `planted-one\n${32 * MiB}\n`);
  assert.equal(findPlanted(), "");
  await containers.stop(task, 300_000);
  assert.equal((await exitOf(task)).code, 7);
  // As after a boot.
  sh(`rm -r ${launcher.runFolder(task)}`);
  await containers.start(task, { ...noInputs, environment: { KEY: "planted-two", EMPTY: "" } });
  await untilMatch(() => logOf(task), /has planted-two,\n/);
  await containers.remove(task);
  assert.equal(findPlanted() + sh(leftovers), "");
}

const hungry = () => taskNamed("hungry", { command: ["sh", "-c", 'echo up; eval "$DO"'] });
const doing = (script: string) => ({ ...noInputs, environment: { DO: script } });

export async function oom(): Promise<void> {
  await launch(hungry(), doing("dd if=/dev/zero of=/dev/null bs=100M count=1; sleep 600"));
  assert.deepEqual(await exitOf(hungry()), { code: 137, signal: "SIGKILL", oom: true });
  await containers.start(hungry(), doing("sleep 600"));
  await untilMatch(() => logOf(hungry()), /up\n.*up\n/s);
  await containers.stop(hungry(), 200);
  assert.deepEqual(await exitOf(hungry()), { code: 137, signal: "SIGKILL", oom: false });
}

export async function killed(): Promise<void> {
  await containers.start(hungry(), doing("sleep 612"));
  await untilMatch(() => logOf(hungry()), /(?:up\n.*){3}/s);
  sh(`kill -9 ${launcher.locate(hungry()).pid}`);
  await exitOf(hungry());
  assert.doesNotMatch(ofAllProcesses("environ"), /sleep 612/);
  await containers.start(hungry(), doing("sleep 1; exit 7"));
}

export async function unusedImages(): Promise<void> {
  assert.deepEqual(await exitOf(hungry()), { code: 7, signal: null, oom: false });
  await containers.remove(hungry());
  await images().removeUnused();
  assert.equal(readdirSync(`${dataDir}/${records}`).length, 1);
  sh(`touch -d '2 hours ago' '${dataDir}'/${records}/*`);
  await images().removeUnused();
  assert.equal(sh(`${engine} images -aq`), "");
}

export async function registry(): Promise<void> {
  const image = { reference: readFileSync("/payload/reference", "utf8") };
  const task = taskNamed("pulled", { image, command: ["cat", "/www/index.html"] });
  await containers.prepare(task, new AbortController().signal);
  sh(removeImages);
  await containers.start(task, noInputs);
  assert.equal((await exitOf(task)).code, 0);
  assert.match(logOf(task), /Hello from a container\n$/);
}

export async function refusals(): Promise<void> {
  const image = { digest: `sha256:${"b".repeat(64)}`, name: "notes.txt" };
  const noImage = taskNamed("text", { image }, { artifacts: { [image.digest]: "/etc/passwd" } });
  await assert.rejects(launch(noImage), /cannot load the image: .*make notes\.txt with/);
  sh(`${engine} save --output /tmp/docker.tar $(cat /payload/reference)`);
  const typo = taskNamed("typo", { command: ["nonesuch"] }, { artifacts: { [archiveDigest]: "/tmp/docker.tar" } });
  await assert.rejects(launch(typo), /cannot start a container: .*nonesuch.* not found/);
}
