/** What a running agent does with releases: it stages one, and puts its trial on disk. */
import { readdir, readFile } from "node:fs/promises";
import { sep } from "node:path";
import { isSameRelease } from "@aether/core/internal/cluster/upgrade/versions";
import type { Trust } from "@aether/core/internal/identity/signature/trust";
import type { AgentUpgradeOrder } from "@aether/core/internal/maintenance/agent-upgrade/order";
import { ownProcess } from "@aether/system/internal/process-table";
import type { AgentReleases } from "../../agent/maintenance/upgrade/ports.ts";
import type { Contact } from "../../agent/ports.ts";
import type { AgentPrograms } from "./agent-programs.ts";
import { nothingSelected, type Selection } from "./folder.ts";
import { ownPlatform } from "./identify.ts";
import { isOnTrial } from "./trial-process.ts";

export class AgentReleaseFolder implements AgentReleases {
  readonly running: AgentReleases["running"];
  readonly isOnTrial = isOnTrial();
  /** The process is to restart when the agent has stopped. */
  hasPreparedTrial = false;
  readonly #programs: AgentPrograms;

  constructor(programs: AgentPrograms) {
    this.#programs = programs;
    this.running = { id: programs.running, platform: ownPlatform };
  }

  holds = async (id: string): Promise<boolean> => (await this.#programs.commandLineOf(id)) !== null;

  async stage({ release: id, allowOlder }: AgentUpgradeOrder, archive: string, trust: Trust): Promise<void> {
    const { folder, running } = this.#programs;
    const { current, previous } = await this.#selection();
    await folder.keepOnly([id, running, current, previous, ...(await this.#releasesInUse())]);
    const { stageBundle } = await import("./staging.ts");
    const { testAgent } = await import("./self-test.ts");
    const { admitSigned } = await import("./release-trust.ts");
    await stageBundle(folder, archive, id, testAgent, admitSigned({ trust, running, allowOlder }));
  }

  /** The installed program and what ran here last stay the way back, signed or not. */
  async admit({ release: id, allowOlder }: AgentUpgradeOrder, trust: Trust): Promise<void> {
    const { folder, running, installed } = this.#programs;
    if (isSameRelease(id, installed.id) || (allowOlder && id === (await this.#selection()).previous)) return;
    await (await import("./release-trust.ts")).admitSigned({ trust, running, allowOlder })(folder.folderOf(id), id);
  }

  async failureOf(key: string): Promise<string | null> {
    const { trial, failed } = await this.#selection();
    if (trial?.order === key) return "the verdict of its trial could not be stored; check the disk";
    return failed?.order === key ? failed.why : null;
  }

  async prepareTrial({ release: id, withinMs, allowOlder: back }: AgentUpgradeOrder, order: string, contact: Contact) {
    const { folder, running, installed } = this.#programs;
    if (!(await this.holds(id))) throw new Error(`${id} is not staged on the node; run aether cluster upgrade again`);
    await folder.select({
      current: isSameRelease(running, installed.id) ? null : running,
      previous: (await this.#selection()).previous,
      installed: installed.id,
      trial: { id, withinMs, back, order, contact, supervisor: ownProcess() },
      failed: null,
    });
    this.hasPreparedTrial = true;
  }

  /** A damaged selection file counts as empty. The next trial replaces it. */
  #selection(): Promise<Selection> {
    return this.#programs.folder.selection().catch(() => nothingSelected);
  }

  /** Relays, proxies and the helpers of virtual machines outlive agents, and are started again from the files that they came from. */
  async #releasesInUse(): Promise<readonly string[]> {
    const prefix = this.#programs.folder.path + sep;
    const ids = new Set<string>();
    for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
      const commandLine = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
      for (const path of commandLine.split(prefix).slice(1)) ids.add(path.split(sep)[0] ?? "");
    }
    return [...ids];
  }
}
