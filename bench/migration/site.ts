/** One member and two agents, between which the volume of a stopped workload migrates, and rsync over ssh of the same files. */
import { globSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Operator } from "@aether/cli/internal/testing/operator";
import type { MoveShown } from "@aether/core/internal/migration/volume/routes";
import { runTool } from "@aether/node/internal/agent/workloads/runtime/tool";
import { prepareSsh } from "../ssh-by-hand.ts";
import type { VolumeCopy } from "./volume-tables.ts";

const cluster = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n';
const workload = 'command = "exec sleep 9999"\nvolumes = [{ name = "data", path = "data", size = "4GiB" }]\n';
const stepMsMax = 900_000;

export class Site {
  readonly #operator = new Operator("bench", cluster);
  #ssh = "";
  #volume = "";
  #node = "";

  /** Of the newest volume. */
  get folder(): string {
    return join(this.#operator.clusterFolder, "agents", this.#node, "data/volumes", this.#volume);
  }

  get agentPids(): readonly number[] {
    return this.#operator.instances("agent-instances").flatMap(({ process: agent }) => agent?.pid ?? []);
  }

  async form(): Promise<void> {
    this.#ssh = prepareSsh(join(this.#operator.folder, "ssh"));
    this.#operator.runMs = stepMsMax;
    await this.#aether(`cluster bootstrap --config ${this.#operator.file}`);
    await this.#aether("cluster scale --agents 2");
  }

  async addVolume(name: string): Promise<void> {
    const file = join(this.#operator.folder, `${name}.toml`);
    writeFileSync(file, `name = "${name}"\n${workload}`);
    await this.#aether(`run ${file}`);
    await this.#aether(`workload stop ${name}`);
    this.#volume = `${name}.0.data`;
    this.#node = (JSON.parse(await this.#aether(`volume show ${this.#volume} -o json`)) as { node: string }).node;
  }

  async migrate(): Promise<VolumeCopy> {
    const began = performance.now();
    const shown = await this.#aether(`volume migrate ${this.#volume} -o json`);
    const totalMs = performance.now() - began;
    const { to, begunAt, switchMs } = JSON.parse(shown) as MoveShown;
    this.#node = to;
    // The target writes this note when it has synced the last pass.
    const [complete = ""] = globSync(`${this.folder}@migration-folder/complete=*`);
    return { copyMs: statSync(complete).mtimeMs - begunAt, switchMs: switchMs ?? Number.NaN, totalMs };
  }

  async removeKeptCopy(): Promise<void> {
    await this.#aether(`volume remove ${this.#volume} --kept-copy --yes`);
  }

  /** With the same options, and synced too. Resolves with the milliseconds. */
  async rsync(source: string, { keepsCopy }: { readonly keepsCopy: boolean }): Promise<number> {
    const copy = mkdtempSync(join(this.#operator.folder, "by-hand-"));
    const began = performance.now();
    const words = ["-aHAXS", "--numeric-ids", "-e", this.#ssh, `${source}/`, `root@twin:${copy}/`];
    await runTool("rsync", words, { timeout: stepMsMax });
    await runTool("sync", ["-f", copy]);
    const tookMs = performance.now() - began;
    if (!keepsCopy) rmSync(copy, { recursive: true });
    return tookMs;
  }

  stop = (): Promise<void> => this.#operator.dispose();

  async #aether(line: string): Promise<string> {
    return (await this.#operator.succeed(...line.split(" "))).stdout;
  }
}
