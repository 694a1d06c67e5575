/**
 * What a new machine is given by the vendor: a cloud-config whose body is JSON, which is YAML too. Readable to every process of the machine:
 * its secrets are only this machine's tokens and host key. The same arguments must give the same text as in the previous release, because
 * providers recognise an attempt by its digest.
 */
import { basename } from "node:path";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { needrestartException } from "@aether/core/internal/kernel/needrestart";
import { agentNodeOptions, daemonNodeOptions } from "../../base/process/node-options.ts";
import { joinFileText, type JoinFile, type JoinFileVersion } from "./join-file.ts";
import {
  addNodeCheck,
  joinFileNames,
  memberAgentUnit,
  paths,
  startScript,
  unit,
  type Bundle,
  type ProgramSource,
  type StartAs,
} from "./start-script.ts";

/** What a machine does with its user data, of all that cloud-init can do. */
export interface CloudConfig {
  readonly write_files: readonly { readonly path: string; readonly permissions: string; readonly content: string }[];
  readonly runcmd: readonly (readonly string[])[];
}

const head = "#cloud-config\n";

export function withNodeCheck(config: CloudConfig): CloudConfig {
  const files = config.write_files.map((file) =>
    file.path === paths.script ? { ...file, content: addNodeCheck(file.content) } : file,
  );
  return { ...config, write_files: files };
}

/** An agent writes this file itself. A member has no root. */
export function withNeedrestartException(config: CloudConfig): CloudConfig {
  const { path, text } = needrestartException;
  return { ...config, write_files: [...config.write_files, { path, permissions: "0644", content: text }] };
}

/** For a member that runs workloads. */
export function withMemberAgent(config: CloudConfig, hasAgent: boolean): CloudConfig {
  if (!hasAgent) return config;
  const name = basename(paths.memberAgentUnit);
  return {
    write_files: [...config.write_files, { path: paths.memberAgentUnit, permissions: "0644", content: memberAgentUnit }],
    runcmd: [...config.runcmd, ["systemctl", "enable", name], ["systemctl", "start", "--no-block", name]],
  };
}

/** Version 2, for a machine whose aetherd is not known yet. */
export const anyReleaseConfig = (joinFile: JoinFile, source: ProgramSource): CloudConfig =>
  cloudConfig("any-release", paths.join, joinFileText(joinFile), source);

export const userDataOf = (config: CloudConfig): Redacted => redact(head + ascii(JSON.stringify(config)) + "\n");

export const cloudConfigFor = (joinFile: JoinFile, bundle: Bundle | null, version: JoinFileVersion): CloudConfig =>
  cloudConfig(version, joinFileNames[version].path, joinFileText(joinFile, version), bundle);

export interface AgentStart {
  readonly name: string;
  /** Members' addresses for agents. */
  readonly join: readonly string[];
  readonly token: Redacted;
}

/** Makes an agent, which joins by itself. */
export function agentCloudConfig({ name, join, token }: AgentStart, source: ProgramSource): CloudConfig {
  const environment = `AETHER_NODE_NAME=${name}\nAETHER_JOIN=${join.join(",")}\nAETHER_TOKEN=${reveal(token)}\n`;
  return cloudConfig("agent", paths.agentEnvironment, environment, source);
}

function cloudConfig(as: StartAs, path: string, content: string, source: ProgramSource): CloudConfig {
  const files = [
    { path, permissions: "0600", content },
    { path: paths.script, permissions: "0755", content: startScript(source, as) },
    { path: paths.unit, permissions: "0644", content: unit(as === "agent" ? agentNodeOptions : daemonNodeOptions, as) },
  ];
  return { write_files: files, runcmd: [["sh", paths.script]] };
}

/** Escapes all but printable ASCII, because YAML accepts fewer unescaped characters than JSON does. */
const ascii = (json: string): string =>
  json.replaceAll(/[^\n\x20-\x7e]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
