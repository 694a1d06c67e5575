/** The files of cloud-init's NoCloud data source (the seed), which set up the host and its agent at first boot. The YAML is written as JSON. */
import { nodeLibraryScript } from "@aether/core/internal/config/package-script";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { InstallPlan } from "@aether/core/internal/metal/install-protocol/objects";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { machineFilePath } from "@aether/core/internal/metal/install-protocol/calls";
import { dirname } from "node:path";
import { netplan } from "../network/system-network.ts";
import type { Identity } from "./identity.ts";

const firstBootSource = embed(import.meta.url, "./first-boot.sh");

export const programFolder = "opt/aether";
/** The agent's files in the generic image's {@link programFolder}. The seed carries them under the same paths. */
export const agentProgram = ["bin/node", "package.json", "aetherd-agent.js", "aether-agent.service"];

const seedFolder = "/run/aether-seed";

/** The content of each file, by its path on the seed. `seedUuid` is the GUID of its partition. */
export function seedFiles(
  plan: InstallPlan,
  identity: Identity,
  seedUuid: string,
  hasNetplan = false,
): Readonly<Record<string, string | Buffer>> {
  const { hostName, hostKey, agentFiles } = identity;
  const userData = {
    hostname: hostName,
    manage_etc_hosts: "localhost",
    ssh_pwauth: false,
    ...(plan.sshKeys.length > 0 && { ssh_authorized_keys: plan.sshKeys }),
    ssh_keys: { ed25519_private: hostKey.privateKey, ed25519_public: hostKey.publicKey },
    // Unlike runcmd, bootcmd is repeated after a power cut. The unit waits for the root file system to grow.
    bootcmd: [
      `test -e ${machineFilePath} || { mkdir -p ${seedFolder} && ` +
        `mount -t vfat -o umask=077 /dev/disk/by-partuuid/${seedUuid} ${seedFolder} && ` +
        `cp ${seedFolder}/first-boot.sh /run/aether-first-boot.sh && ` +
        "systemd-run --no-block --unit=aether-first-boot --property=After=cloud-config.target /bin/sh /run/aether-first-boot.sh; }",
    ],
  };
  return {
    "meta-data": yaml({ "instance-id": `aether-${plan.digest.slice(0, 16)}`, "local-hostname": hostName }),
    "user-data": `#cloud-config\n${yaml(userData)}`,
    "network-config": yaml(netplan(plan.network, hasNetplan)),
    ...(identity.userData && { "user-data": identity.userData, "vendor-data": vendorData(userData) }),
    "first-boot.sh": firstBoot(identity),
    ...Object.fromEntries(agentFiles.map(({ content }, at) => [`identity/${at}`, content])),
  };
}

/** Our own configuration beside a user's. Each key of that replaces the vendor's, so what installs the agent is a boothook, which no key does. */
const vendorData = ({ bootcmd, ...config }: { readonly bootcmd: readonly string[] }): string =>
  `#cloud-config-archive\n${yaml([
    { type: "text/cloud-boothook", content: `#!/bin/sh\n${bootcmd.join("\n")}\n` },
    { type: "text/cloud-config", content: `#cloud-config\n${yaml(config)}` },
  ])}`;

/** Escapes all but ASCII: YAML allows fewer unescaped characters than JSON does, and no surrogate pairs. */
const yaml = (value: object): string =>
  `${JSON.stringify(value, null, 1).replaceAll(/[^\n -~]/gu, (one) => `\\U${(one.codePointAt(0) ?? 0).toString(16).padStart(8, "0")}`)}\n`;

function firstBoot({ agentFiles }: Identity): string {
  const copies = agentFiles.map(({ path, isSecret = false }, at) => {
    const folder = `install -d -m ${isSecret ? 700 : 755} ${quoted(dirname(path))}`;
    return `${folder}\ninstall -m ${isSecret ? 600 : 644} identity/${at} ${quoted(path === machineFilePath ? `${path}.new` : path)}`;
  });
  return fillScript(firstBootSource, {
    node_library: nodeLibraryScript,
    seed: seedFolder,
    program_folder: programFolder,
    program_files: agentProgram,
    machine_file: machineFilePath,
    copy_identity: copies,
  });
}
