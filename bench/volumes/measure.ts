/**
 * The part `volumes`: the whole commands `aether volume backup create` and `restore`, in turn with the same work by hand. Each backup is
 * the first of an empty repository. A restore by hand also syncs, swaps and deletes the old data.
 */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { Operator } from "@aether/cli/internal/testing/operator";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import { report, type Stage } from "../stage.ts";
import type { VolumesData } from "./tables.ts";

const MiB = 2 ** 20;
const fileMiB = 16;
const volume = "bench.0.data";
const password = "bench";
const workloadFile = (repository: string): string => `name = "bench"
command = ["sleep", "3600"]
[[volumes]]
name = "data"
path = "data"
size = "2GiB"
[backup]
repository = "${repository}"
password = "\${secrets:password}"
verify_percent = 0
`;

export async function measureVolumes(stage: Stage): Promise<VolumesData> {
  const bytes = stage.options.quick ? 128 * MiB : 1024 * MiB;
  const rounds = stage.options.quick ? 1 : 3;
  const site = stage.watch(new Site());
  await site.form(bytes);
  const restic = (await site.shell("restic version")).split(" ", 2).join(" ");
  const data: VolumesData = { bytes, restic, backup: { ours: [], byHand: [] }, restore: { ours: [], byHand: [] } };
  for (let round = 0; round < rounds; round++) {
    report(`round ${round + 1} of ${rounds}`);
    await site.emptyRepositories();
    const sides = round % 2 === 0 ? (["ours", "byHand"] as const) : (["byHand", "ours"] as const);
    const commands = {
      backup: {
        ours: () => site.aether("volume", "backup", "create", volume),
        byHand: () => site.shell('cd "$DATA" && restic backup -q .'),
      },
      restore: {
        ours: () => site.aether("volume", "restore", volume, "--yes"),
        byHand: () => site.shell("restic restore latest --target new && sync -f new && mv copy old && mv new copy && rm -rf old"),
      },
    };
    for (const step of ["backup", "restore"] as const)
      for (const side of sides) {
        await site.settle();
        const began = performance.now();
        await commands[step][side]();
        data[step][side].push(performance.now() - began);
      }
  }
  await stage.end(site);
  return data;
}

/** One member and one agent, with a running instance. */
class Site {
  readonly #operator = new Operator("bench", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  readonly #agent = join(this.#operator.clusterFolder, "agents/a1/data");
  readonly #data = join(this.#agent, "volumes", volume);
  readonly #at = (name: string): string => join(this.#operator.folder, name);

  async form(bytes: number): Promise<void> {
    await this.aether("cluster", "bootstrap", "--config", this.#operator.file);
    await this.aether("cluster", "scale", "--agents", "1");
    mkdirSync(join(this.#agent, "secrets"), { recursive: true });
    writeFileSync(join(this.#agent, "secrets/password"), password);
    writeFileSync(this.#at("bench.toml"), workloadFile(this.#at("ours")));
    await this.aether("run", this.#at("bench.toml"));
    for (let n = 0; n < bytes / (fileMiB * MiB); n++) writeFileSync(join(this.#data, `file-${n}`), randomBytes(fileMiB * MiB));
    await this.shell('cp -a "$DATA" copy && restic init --repo empty');
  }

  /** Copies of one, so that both cut files alike and derive their key at the same cost. */
  async emptyRepositories(): Promise<void> {
    await this.settle();
    for (const path of [join(this.#agent, "restic-cache"), ...["ours", "by-hand", "cache"].map(this.#at)])
      rmSync(path, { recursive: true, force: true });
    await this.shell("cp -a empty ours && cp -a empty by-hand");
  }

  /** Until no job is open, the instance runs and nothing is left to write. */
  async settle(): Promise<void> {
    await eventually("the jobs have ended", 120_000, async () => {
      const { jobs } = await this.#operator.json<{ jobs: JobShown[] }>("volume", "job", "list");
      return jobs.every(({ endedAt }) => endedAt !== null) || undefined;
    });
    await this.aether("workload", "start", "bench");
    await this.shell("sync -f .");
  }

  async aether(...words: readonly string[]): Promise<void> {
    await this.#operator.succeed(...words);
  }

  async shell(script: string): Promise<string> {
    const restic = { RESTIC_REPOSITORY: this.#at("by-hand"), RESTIC_PASSWORD: password, RESTIC_CACHE_DIR: this.#at("cache") };
    const env = { PATH: process.env["PATH"], DATA: this.#data, ...restic };
    return (await promisify(execFile)("sh", ["-c", script], { cwd: this.#operator.folder, env })).stdout;
  }

  stop = (): Promise<void> => this.#operator.dispose();
}
