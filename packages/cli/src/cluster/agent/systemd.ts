/** An agent as a service of systemd. */
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { chmodSync, existsSync, readFileSync, rmSync } from "node:fs";
import { writePrivateFile } from "@aether/cloud/internal/local/durable-file";
import { systemFolder } from "@aether/node/internal/agent/folder";
import { agentServiceSettings } from "@aether/node/internal/base/process/agent-unit";
import { exitCodes } from "@aether/node/internal/base/process/exit-codes";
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

export function agentUnitText([program, ...args]: readonly [string, ...string[]], folder: string): string {
  // Variables are expanded in the arguments only, see systemd.service(5).
  const command = [program, ...args.map((arg) => arg.split("$").join("$$"))].map(unitWord).join(" ");
  return `[Unit]
Description=Aether agent
Documentation=man:aetherd(8)
After=network.target
RequiresMountsFor=${unitWord(folder)}
StartLimitIntervalSec=0

[Service]
${folder === systemFolder ? "EnvironmentFile=-/etc/aether/agent.env\n" : ""}ExecStart=${command}
SyslogIdentifier=aether-agent
${agentServiceSettings}
TimeoutStopSec=30
Restart=on-failure
RestartSec=2
# After these codes a person must look, see aetherd agent --help.
RestartPreventExitStatus=${exitCodes.usage} ${exitCodes.removed} ${exitCodes.notEnrolled}

[Install]
WantedBy=multi-user.target
`;
}

const unitWord = (text: string): string =>
  /^[\w./=-]+$/.test(text) ? text : `"${text.replaceAll(/["\\]/g, "\\$&").replaceAll("%", "%%")}"`;

function systemctl(...words: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync("systemctl", words, { encoding: "utf8", timeout: 60_000 });
  if (status === 0) return stdout.trim();
  const message = `systemctl ${words.join(" ")} failed: ${error?.message ?? stderr.trim()}`;
  throw new Failure(exit.failed, message, "remove the cause, and run the same command again");
}
