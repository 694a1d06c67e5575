/** The part `volumecopy`: `aether volume migrate` of a stopped workload's volume, in turn with rsync over ssh of the same files. */
import { globSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Operator } from "@aether/cli/internal/testing/operator";
import type { MoveShown } from "@aether/core/internal/maintenance/volume-migration/routes";
import { makeSshKey, pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { runTool } from "@aether/node/internal/agent/workloads/runtime/tool";
import { residentMiB } from "../process-costs.ts";
import { report, type Stage } from "../stage.ts";
import type { VolumeCopy, VolumeMigrationData } from "./volume-tables.ts";

const cluster = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n';
const workload = 'name = "bench"\ncommand = "exec sleep 9999"\nvolumes = [{ name = "data", path = "data", size = "4GiB" }]\n';
const id = "bench.0.data";

/** Random bytes: seven eighths in files of 32 MiB, and the rest in files of 64 KiB. */
const fill = (folder: string, mebibytes: number, prefix: string): Promise<string> =>
  runTool("sh", [
    "-ec",
    'cd "$0"; head -c $(($1 * 7 / 8))M /dev/urandom | split -b 32M - "$2-large"; head -c $(($1 / 8))M /dev/urandom | split -a 4 -b 64K - "$2-"',
    folder,
    String(mebibytes),
    prefix,
  ]);

export async function measureVolumeMigration(stage: Stage): Promise<VolumeMigrationData> {
  if (pathOf("sshd") === undefined) throw new Error("sshd is not installed; npm run test:tools fetches it");
  const dataMiB = stage.options.quick ? 256 : 1024;
  const rounds = stage.options.quick ? 1 : 3;
  const site = stage.watch(new Site());
  await site.form();
  // Each agent is source and target of a small volume first, so that its heap has reached its working size.
  await fill(site.folder, dataMiB / 8, "a");
  for (let round = 0; round < 2; round++) await site.migrate();
  const small = site.agentMiB;
  await fill(site.folder, dataMiB - dataMiB / 8, "b");
  const ours: VolumeCopy[] = [];
  const rsyncMs: number[] = [];
  for (let round = 0; round < rounds; round++) {
    report(`round ${round + 1} of ${rounds}`);
    const steps = [async () => ours.push(await site.migrate()), async () => rsyncMs.push(await site.rsync())];
    for (const step of round % 2 === 0 ? steps : steps.toReversed()) await runTool("sync", ["-f", site.folder]).then(step);
  }
  await stage.end(site);
  return { dataMiB, ours, rsyncMs, agentMiB: { small, full: site.agentMiB } };
}

/** One member and two agents. */
class Site {
  /** The highest so far, of either agent during a migration. */
  agentMiB = 0;
  readonly #operator = new Operator("bench", cluster);
  #node = "";

  /** The volume's. */
  get folder(): string {
    return join(this.#operator.clusterFolder, "agents", this.#node, "data/volumes", id);
  }

  async form(): Promise<void> {
    const file = join(this.#operator.folder, "bench.toml");
    writeFileSync(file, workload);
    this.#operator.runMs = 600_000;
    for (const line of [
      `cluster bootstrap --config ${this.#operator.file}`,
      "cluster scale --agents 2",
      `run ${file}`,
      "workload stop bench",
    ])
      await this.#aether(line);
    this.#node = (JSON.parse(await this.#aether(`volume show ${id} -o json`)) as { node: string }).node;
  }

  async migrate(): Promise<VolumeCopy> {
    const pids = this.#operator.instances("agent-instances").flatMap(({ process: agent }) => agent?.pid ?? []);
    const sampling = setInterval(() => (this.agentMiB = Math.max(this.agentMiB, ...pids.map(residentMiB))), 100);
    const began = performance.now();
    const shown = await this.#aether(`volume migrate ${id} -o json`).finally(() => clearInterval(sampling));
    const totalMs = performance.now() - began;
    const { to, begunAt, switchMs } = JSON.parse(shown) as MoveShown;
    this.#node = to;
    await this.#aether(`volume remove ${id} --kept-copy --yes`);
    // The target writes this note when it has synced the last pass.
    const [complete = ""] = globSync(`${this.folder}@migration-folder/complete=*`);
    return { copyMs: statSync(complete).mtimeMs - begunAt, switchMs: switchMs ?? Number.NaN, totalMs };
  }

  /** With the same options, and synced too. sshd runs on ssh's pipes, with a user and a folder in /run that exist only for it. */
  async rsync(): Promise<number> {
    const at = join(this.#operator.folder, "by-hand");
    rmSync(at, { recursive: true, force: true });
    mkdirSync(join(at, "copy"), { recursive: true });
    for (const name of ["host", "user"]) makeSshKey(join(at, name));
    writeFileSync(join(at, "passwd"), "root:*:0:0::/:/bin/sh\nsshd:*:999:65534::/run/sshd:/usr/sbin/nologin\n");
    writeFileSync(join(at, "sshd_config"), `HostKey ${at}/host\nAuthorizedKeysFile ${at}/user.pub\nStrictModes no\n`);
    const sshd = `mount --bind ${at}/passwd /etc/passwd; mount -t tmpfs none /run; mkdir /run/sshd; exec ${pathOf("sshd")} -i -f ${at}/sshd_config`;
    const settings = [
      `ProxyCommand unshare --mount sh -ec '${sshd}'`,
      `IdentityFile ${at}/user`,
      `UserKnownHostsFile ${at}/known`,
    ];
    writeFileSync(join(at, "ssh_config"), [...settings, "StrictHostKeyChecking accept-new", "BatchMode yes", ""].join("\n"));
    const began = performance.now();
    await runTool("rsync", [
      "-aHAXS",
      "--numeric-ids",
      "-e",
      `ssh -F ${at}/ssh_config`,
      `${this.folder}/`,
      `root@twin:${at}/copy/`,
    ]);
    await runTool("sync", ["-f", at]);
    const tookMs = performance.now() - began;
    rmSync(at, { recursive: true });
    return tookMs;
  }

  stop = (): Promise<void> => this.#operator.dispose();

  async #aether(line: string): Promise<string> {
    return (await this.#operator.succeed(...line.split(" "))).stdout;
  }
}
