/**
 * The unit with which a cloud's new machine installs its packages. The member starts beside it. The agent starts after the first attempt, so
 * that a node which is on duty is complete; but after four minutes at the latest, so that a slow mirror costs no machine.
 */
import { basename } from "node:path";
import {
  findPackagesScript,
  firstAttemptFile,
  installFunction,
  packageStateFolder,
} from "@aether/core/internal/config/package-script";
import { wantsPackages, type WantedPackages } from "@aether/core/internal/config/package-settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { paths } from "./start-script.ts";

const packageUnitSource = embed(import.meta.url, "./package-unit.sh");

interface Setup {
  readonly write_files: readonly { readonly path: string; readonly permissions: string; readonly content: string }[];
  readonly runcmd: readonly (readonly string[])[];
}

const unitName = "aether-packages.service";
const scriptPath = "/etc/aether/packages.sh";
const agentWaitSeconds = 240;

/** Its command comes first, because systemd orders only the starts that it knows of. */
export function withPackages(config: Setup, wanted: WantedPackages, role: "member" | "agent"): Setup {
  if (!wantsPackages(wanted)) return config;
  const agentUnit = basename(role === "agent" ? paths.unit : paths.memberAgentUnit);
  // AETHER_ROOT marks a test's machine, which is a folder on somebody's computer.
  const start = `[ -n "\${AETHER_ROOT:-}" ] || systemctl enable --now --no-block ${unitName}`;
  return {
    write_files: [
      ...config.write_files,
      { path: scriptPath, permissions: "0755", content: packageUnitScript(wanted) },
      { path: `/etc/systemd/system/${unitName}`, permissions: "0644", content: renderUnit(agentUnit) },
    ],
    runcmd: [["sh", "-c", start], ...config.runcmd],
  };
}

export const packageUnitScript = (wanted: WantedPackages, stateFolder?: string): string =>
  fillScript(packageUnitSource, {
    first_attempt: firstAttemptFile,
    unit: unitName,
    find_packages: findPackagesScript(wanted),
    install_function: installFunction(stateFolder),
  });

/** A unit counts as started when its ExecStartPost has ended. */
const renderUnit = (agentUnit: string): string => `[Unit]
Description=Packages of this Aether node
Wants=network-online.target
After=network-online.target
Before=${agentUnit}

[Service]
ExecStart=/bin/sh ${scriptPath}
ExecStartPost=-/usr/bin/timeout ${agentWaitSeconds} sh -c 'until [ -e ${scriptPath}.tried ]; do sleep 1; done'
ExecStopPost=/bin/rm -f ${packageStateFolder}/${firstAttemptFile}
TimeoutStartSec=${agentWaitSeconds + 60}

[Install]
WantedBy=multi-user.target
`;
