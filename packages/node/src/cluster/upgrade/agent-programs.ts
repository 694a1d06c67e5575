/** The programs that an agent can be: the installed one, and the releases in its data folder. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { compareVersions, isSameRelease } from "@aether/core/internal/cluster/upgrade/versions";
import { inheritedInstallation, installedVariable, type InstalledProgram } from "../../agent/installed-program.ts";
import { agentProgramBeside } from "../../base/process/agent-program.ts";
import { agentNodeOptions } from "../../base/process/node-options.ts";
import { version } from "../../base/process/version.ts";
import { buildOfFile } from "./archive.ts";
import { ReleaseFolder, type Selection } from "./folder.ts";
import type { CommandLine } from "../../host/own-command-line.ts";

export class AgentPrograms {
  readonly folder: ReleaseFolder;
  /** The id of this process's release. */
  readonly running: string;
  readonly installed: InstalledProgram;

  /**
   * An agent's first process is the installed program. It describes itself in an environment variable, for the programs that it execs or
   * starts.
   */
  static async open(dataDir: string): Promise<AgentPrograms> {
    const id = await identifyOwnRelease();
    const inherited = inheritedInstallation();
    const script = process.argv[1] ?? "";
    // A package may have replaced the installed program since the first process.
    const isInstalled = inherited === undefined || inherited.line.at(-1) === script;
    const installed: InstalledProgram = isInstalled ? { id, line: [process.execPath, ...process.execArgv, script] } : inherited;
    process.env[installedVariable] = JSON.stringify(installed);
    return new AgentPrograms(new ReleaseFolder(dataDir), id, installed);
  }

  constructor(folder: ReleaseFolder, running: string, installed: InstalledProgram) {
    this.folder = folder;
    this.running = running;
    this.installed = installed;
  }

  /** What starts the release with this process's arguments. Null when the node does not hold it. */
  async commandLineOf(id: string): Promise<CommandLine | null> {
    const args = process.argv.slice(2);
    if (isSameRelease(id, this.installed.id)) return [...this.installed.line, ...args];
    if ((await this.folder.find(id)) === null) return null;
    return agentCommandLine(this.folder.folderOf(id), args);
  }
}

/** What starts the agent of the release in `folder`. */
export function agentCommandLine(folder: string, args: readonly string[]): CommandLine {
  const daemon = join(folder, "aetherd.js");
  return [join(folder, "bin/node"), ...agentNodeOptions, agentProgramBeside(daemon) ?? daemon, ...args];
}

/**
 * The selected release runs, unless a newer version has been installed since: by a package, or with a machine's next system. Nothing is
 * written for that, so a system that is rolled back finds the selected release again.
 */
export function releaseToRun({ current, installed: installedThen }: Selection, installed: string): string {
  const isOvertaken = current !== null && installed !== installedThen && compareVersions(installed, current) > 0;
  return current === null || isOvertaken ? installed : current;
}

/** An installed system has only the agent's program, so its id is only a version. */
async function identifyOwnRelease(): Promise<string> {
  const daemon = join(dirname(import.meta.filename), "aetherd.js");
  return existsSync(daemon) ? `${version}+${await buildOfFile(daemon, process.versions.node)}` : version;
}
