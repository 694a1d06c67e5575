/** An agent as a service of systemd. */
import { hash } from "node:crypto";
import { chmodSync, existsSync, readFileSync, rmSync } from "node:fs";
import { systemFolder } from "@aether/node/internal/agent/folder";
import { writePrivateFile } from "@aether/system/internal/durable-file";
import { runToEndSync } from "@aether/system/internal/run-to-end";
import { agentUnitText } from "../../base/bundle/agent-unit.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { agentCommand, type Supervisor } from "./supervisor.ts";

const mark = "# Written by `aether agent join`, which may replace it. Change it with `systemctl edit`.\n";

/** A unit that a package or a person has installed is used as it is. */
export function systemdUnit(folder: string): Supervisor {
  const suffix = folder.startsWith(systemFolder) ? folder.slice(systemFolder.length) : "/";
  const unit = `aether-agent${/^[a-z0-9-]*$/.test(suffix) ? suffix : `-${hash("sha256", folder).slice(0, 8)}`}.service`;
  const file = `/etc/systemd/system/${unit}`;
  const property = (name: string): string => systemctl("show", "--value", `--property=${name}`, unit);
  const isInstalled = (): boolean => property("LoadState") !== "not-found";
  const isOurs = (): boolean => existsSync(file) && readFileSync(file, "utf8").startsWith(mark);
  return {
    unit,
    showLog: `journalctl -u ${unit}`,
    async start() {
      if (isOurs() || !isInstalled()) {
        await writePrivateFile(file, mark + agentUnitText(agentCommand(folder), folder));
        chmodSync(file, 0o644);
      }
      systemctl("enable", unit);
      systemctl("restart", unit);
    },
    hasEnded: () => property("ActiveState") !== "active",
    remove() {
      if (isInstalled()) systemctl("disable", "--now", unit);
      if (property("ActiveState") === "failed") systemctl("reset-failed", unit);
      if (!isOurs()) return;
      rmSync(file);
      systemctl("daemon-reload");
    },
  };
}

export function systemctl(...words: readonly string[]): string {
  const { status, stdout, stderr, error } = runToEndSync("systemctl", words, { timeout: 60_000 });
  if (status === 0) return stdout.trim();
  const message = `systemctl ${words.join(" ")} failed: ${error?.message ?? stderr.trim()}`;
  throw new Failure(exit.failed, message, "remove the cause, and run the same command again");
}
