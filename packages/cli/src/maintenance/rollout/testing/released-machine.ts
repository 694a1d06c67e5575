/** A lab machine with the installer and the system of release 0.5.0. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { NodeAnswer } from "@aether/core/internal/maintenance/nodes/node";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { agentProgramName } from "@aether/node/internal/base/process/agent-program";
import { toolEnvironment } from "@aether/node/internal/agent/workloads/runtime/tool";
import { exit } from "../../../base/terminal/failure.ts";
import { waitFor } from "../../../base/terminal/wait.ts";
import type { Tutorial } from "../../../metal/lab/testing/tutorial.ts";
import { builtCommand } from "../../../testing/built-command.ts";
import { fifthFixture } from "../../../testing/release-fixtures.ts";
import { installReleaseWithNode } from "../../../testing/releases.ts";
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";

/** Behind the first MiB and an ESP of 256 MiB. */
const rootPartition = (page: Tutorial): string => `${page.disk("box1", "ssd")}?offset=${257 * 2 ** 20}`;
const nodeLibrary = "/usr/lib/x86_64-linux-gnu/libatomic.so.1";

/** The machine then waits for a newer agent. */
export async function installByOldRelease(page: Tutorial): Promise<void> {
  const command = installReleaseWithNode(fifthFixture, join(page.shell.folder, "previous"));
  // A lab that sees one core gives its machine one. With two emulated ones on a busy computer, a kernel has spun for ever early in its boot.
  const core = /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0";
  await page.run(`taskset -c ${core} ${quoted(process.execPath)} ${quoted(command)} lab up`);
  await page.run("aether apply lab.toml --yes");
  const printed = await page.run("aether lab wait --timeout 30m", exit.notReady);
  assert.match(printed.join("\n"), /agent of release 0\.5\.0, which is too old/);
}

/** `aether cluster upgrade --login root` does this by SSH, which does not reach into the lab. Nothing else on the disk changes. */
export async function replaceAgent(page: Tutorial): Promise<void> {
  await page.run("aether lab power box1 off");
  // The power was cut, so the journal must be replayed first. debugfs cannot: it refuses a disk that was cut while its bitmaps were written.
  // e2fsck replays it, and then always fails, because it opens the file again without the offset.
  runTool("e2fsck", ["-p", "-E", "journal_only", rootPartition(page)]);
  putFile(page, join(dirname(builtCommand), "../dist", agentProgramName), `/opt/aether/${agentProgramName}`);
  putFile(page, process.execPath, "/opt/aether/bin/node");
  putFile(page, nodeLibrary, nodeLibrary);
  await page.run("aether lab power box1 on");
  await waitFor({ what: "today's agent reports", withinMs: 600_000, everyMs: 3_000 }, async () => {
    const { contact, agent } = await page.json<NodeAnswer>("aether node show lab-1");
    return contact === "reachable" && agent?.level === agentFeatureLevel
      ? { ready: null }
      : { waiting: JSON.stringify({ contact, agent }) };
  });
  await page.run("aether lab wait");
}

/** The file gets an old date, so that no rollout takes it for a change by hand. */
function putFile(page: Tutorial, from: string, to: string): void {
  const name = basename(to);
  const commands = [`cd ${dirname(to)}`, `rm ${name}`, `write ${from} ${name}`, `set_inode_field ${name} ctime @1`];
  const said = runTool("debugfs", ["-w", "-f", "-", rootPartition(page)], `${commands.join("\n")}\n`).stderr;
  // debugfs ends with 0 whatever has failed.
  const { status } = runTool("sh", ["-c", 'debugfs -R "cat $1" "$0" | cmp - "$2"', rootPartition(page), to, from]);
  assert.equal(status, 0, `${to} was not replaced:\n${said}`);
}

/** The end of the agent's log, as far as the machine has written it to its disk. */
export function readAgentLog(page: Tutorial): string {
  const folder = mkdtempSync(join(page.shell.folder, "journal-"));
  runTool("debugfs", ["-c", "-R", `rdump /var/log/journal ${folder}`, rootPartition(page)]);
  const { stdout, stderr } = runTool("journalctl", ["-D", join(folder, "journal"), "-u", "aether-agent", "-n", "60"]);
  return `${stdout}${stderr}`;
}

const runTool = (program: string, args: readonly string[], input = "") =>
  spawnSync(program, args, { input, env: toolEnvironment(), encoding: "utf8", maxBuffer: 2 ** 26 });
