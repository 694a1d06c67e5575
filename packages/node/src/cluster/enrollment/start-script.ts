/**
 * The shell script and the systemd units that bring up aetherd on a new machine (docs/internals/cluster.md).
 * The bundle is the archive with Node and aetherd. The join file tells a member's machine which node it is to become.
 */
import { nodeLibraryScript } from "@aether/core/internal/config/package-script";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { agentServiceSettings } from "../../base/process/agent-unit.ts";
import { exitCodes, finalExitCodes } from "../../base/process/exit-codes.ts";
import { agentNodeOptions } from "../../base/process/node-options.ts";
import type { JoinFileVersion } from "./join-file.ts";

const startSource = embed(import.meta.url, "./start/start.sh");
const fetchFromUrlSource = embed(import.meta.url, "./start/fetch-from-url.sh");
const fetchFromMembersSource = embed(import.meta.url, "./start/fetch-from-members.sh");
const checkNodeSource = embed(import.meta.url, "./start/check-node.sh");

/** From where the machine gets Node and aetherd: the URL, and the SHA-256 of the file as 64 hex digits. */
export interface Bundle {
  readonly url: string;
  readonly sha256: string;
}

/** The program as members serve it: their addresses for agents, the path with the machine's token, and the archive's SHA-256. */
export interface MembersProgram {
  readonly members: readonly string[];
  readonly path: string;
  readonly sha256: string;
}

/** "bootstrap" sends the program over ssh. With null it must be installed already. Only a URL replaces the program of an image. */
export type ProgramSource = Bundle | MembersProgram | "bootstrap" | null;

/**
 * What the machine starts as: a member, given by the version of its join file, or an agent. "any-release" is a member with version 2, which
 * the script converts if its aetherd is older.
 */
export type StartAs = JoinFileVersion | "any-release" | "agent";

const grammar = /^((?:https:\/\/|http:\/\/(?:127(?:\.\d{1,3}){3}|localhost|\[::1\])[:/])[!-"$-~]{1,1900})#sha256=([0-9a-f]{64})$/;

/** Parses `https://HOST/NAME#sha256=HEX`, or returns null. Plain http is accepted only on loopback, where nobody stands between. */
export function parseBundleUrl(text: string): Bundle | null {
  const [, url, sha256] = grammar.exec(text) ?? [];
  return url === undefined || sha256 === undefined ? null : { url, sha256 };
}

export const paths = {
  join: "/etc/aether/join.json",
  /** The join file of version 1. */
  birth: "/etc/aether/birth.json",
  agentEnvironment: "/etc/aether/agent.env",
  script: "/etc/aether/start.sh",
  unit: "/etc/systemd/system/aetherd.service",
  home: "/opt/aether",
  state: "/var/lib/aether",
  /** On the machine of a member that runs workloads. */
  memberAgentUnit: "/etc/systemd/system/aetherd-agent.service",
} as const;

/** Where each version of the join file lies, and the option of aetherd that names it. */
export const joinFileNames = {
  1: { option: "--birth", path: paths.birth },
  2: { option: "--join", path: paths.join },
} as const;

/** The file in {@link paths}.home that says which bundle lies there, written last. */
export const bundleMark = ".sha256";

export const startScript = (source: ProgramSource, as: StartAs): string =>
  fillScript(startSource, {
    bundle_function: bundleFunction(source),
    run_any_release: as === "any-release" ? runAnyRelease : "",
    give_join_file: as === "agent" ? "" : `chown aether "$root${as === 1 ? paths.birth : paths.join}"`,
  });

/** Defines the shell function `bundle`, which returns when the program is installed. */
function bundleFunction(source: ProgramSource): string {
  if (source === "bootstrap") return awaitBootstrap;
  return source !== null && "members" in source ? fetchFromMembers(source) : fetchFromUrl(source);
}

const fetchFromUrl = (bundle: Bundle | null): string =>
  fillScript(fetchFromUrlSource, { url: bundle?.url ?? "", sha: bundle?.sha256 ?? "" });

const awaitBootstrap = embed(import.meta.url, "./start/await-bootstrap.sh");

const fetchFromMembers = ({ members, path, sha256 }: MembersProgram): string =>
  fillScript(fetchFromMembersSource, { sha: sha256, path, members });

/**
 * Makes `start.sh bundle` install what Node needs, and try the bundle's Node. The bundle stays if that fails, or each restart of the unit
 * would download it again. It is no part of {@link startScript}, because a host's installation is recognised by that text's digest.
 */
export const addNodeCheck = (script: string): string =>
  script.replace("  bundle\n  exit\n", () => fillScript(checkNodeSource, { node_library: nodeLibraryScript }));

/** Cuts from a text with {@link startScript}, also a quoted one, the lines that run only with a `bundle_url`. */
export const removeDownload = (text: string): string =>
  text.replaceAll(/^url=.*?^\}\n/gms, "").replaceAll(/^ {2}if \[ -z "\$url".*?^(?=\}\n)/gms, () => `${requireBundle}\n`);

const requireBundle = `[ -x "$home/bin/node" ] && [ -f "$home/aetherd.js" ] || { echo "there is no bundle in $home" >&2; exit 1; }`;

const runAnyRelease = embed(import.meta.url, "./start/run-any-release.sh");

export const aetherdLine = (nodeOptions: readonly string[]): string =>
  [`${paths.home}/bin/node`, ...nodeOptions, `${paths.home}/aetherd.js`].join(" ");

/** The value of the unit's ExecStart, followed by any further setting that this way of starting needs. */
function startLine(nodeOptions: readonly string[], as: StartAs): string {
  if (as === "any-release") return `/bin/sh ${paths.script} run\nSyslogIdentifier=aetherd`;
  if (as === "agent") return `${aetherdLine(nodeOptions)} agent\nEnvironmentFile=${paths.agentEnvironment}`;
  return `${aetherdLine(nodeOptions)} ${joinFileNames[as].option} ${joinFileNames[as].path}`;
}

const memberSandbox = "NoNewPrivileges=yes\nProtectSystem=full\nProtectHome=yes\nPrivateTmp=yes";

/** The bundle is fetched in `ExecStartPre`, so that a first boot that was interrupted goes on at the next boot. */
export const unit = (nodeOptions: readonly string[], as: StartAs): string => `[Unit]
Description=Aether node
Wants=network-online.target
After=network-online.target

[Service]
User=${as === "agent" ? "root" : "aether"}
ExecStartPre=+/bin/sh ${paths.script} bundle
ExecStart=${startLine(nodeOptions, as)}
StateDirectory=aether
StateDirectoryMode=0700
TimeoutStartSec=3h
TimeoutStopSec=30
Restart=on-failure
RestartSec=2
RestartPreventExitStatus=${finalExitCodes.join(" ")}
LimitNOFILE=65536
${as === "agent" ? agentServiceSettings : memberSandbox}

[Install]
WantedBy=multi-user.target
`;

/** Keeps an agent's workloads from the clouds' metadata services while the machine has no nft. `agent.env` overrides it. */
export const denyMetadataSetting = "Environment=AETHER_WORKLOAD_DENY=169.254.169.254,fd00:ec2::254,fd20:ce::254";

/**
 * A member's agent is a unit of its own, as root: only so can its workloads run as users who cannot read the member's folder. It starts
 * again also after it has left, and then waits for another token.
 */
export const memberAgentUnit = `[Unit]
Description=Aether agent of this member
After=aetherd.service

[Service]
ExecStart=${aetherdLine(agentNodeOptions)} agent --member ${paths.state}
EnvironmentFile=-${paths.agentEnvironment}
# The clouds' metadata services give out this machine's identity, which makes and deletes machines.
${denyMetadataSetting}
StateDirectory=aetherd-agent
StateDirectoryMode=0700
TimeoutStopSec=30
Restart=always
RestartSec=3
RestartPreventExitStatus=${exitCodes.usage}
LimitNOFILE=65536
${agentServiceSettings}

[Install]
WantedBy=multi-user.target
`;
