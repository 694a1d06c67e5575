/** The disk of a cloud's machine before its first boot: a bare Debian with cloud-init, as the vendors' images are. */
import { dirname } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { debianRoot } from "../debian-root.ts";
import { aptSourceScript, packageHost } from "../package-source.ts";
import { packageHostName, type CloudMachine } from "./cloud-network.ts";

export const cloudRoot = (): Promise<string> =>
  debianRoot(["cloud-init", "curl", "ca-certificates", "iproute2", "procps", "dbus"]);

/** cloud-init reads the user data from the disk, and asks no metadata service. Modules for disks, clocks and hardware are left out. */
const cloudInitSettings = `datasource_list: [NoCloud]
network: { config: disabled }
manage_etc_hosts: true
ssh_genkeytypes: [ed25519]
cloud_init_modules: [bootcmd, write-files, update_etc_hosts, users-groups, ssh]
cloud_config_modules: [runcmd]
cloud_final_modules: [package-update-upgrade-install, write-files-deferred, scripts-per-boot, scripts-user]
`;

const startedUnits = ["cloud-init.service", "cloud-config.service", "cloud-final.service", "dbus.service"];

/** Runs in the lab's folder. Every service of the machine gets `env`. */
export function diskScript(machine: CloudMachine, env: Readonly<Record<string, string>>): string {
  const files = Object.entries(listFiles(machine, env));
  const wants = "etc/systemd/system/multi-user.target.wants";
  return `umask 022
mkdir machines/${machine.name}
mount -t tmpfs -o size=${machine.diskGiB}G,mode=755 tmpfs machines/${machine.name}
cd machines/${machine.name}
mkdir -p disk/${wants} work root devices engine/containers engine/docker
cd disk
ln -s ${startedUnits.map((unit) => `/lib/systemd/system/${unit}`).join(" ")} ${wants}/
mkdir -p ${files.map(([path]) => dirname(path)).join(" ")}
${files.map(([path, text]) => `printf %s ${quoted(text)} >${path}`).join("\n")}
${aptSourceScript(`http://${packageHostName}/`)}`;
}

function listFiles(machine: CloudMachine, env: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const variables = Object.entries(env).map(([name, value]) => JSON.stringify(`${name}=${value}`));
  return {
    "etc/hostname": `${machine.hostname}\n`,
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/resolv.conf": machine.network.hasDefaultRoute ? `nameserver ${packageHost.address}\n` : "",
    // This replaces the file that admits the key of the lab's operator.
    "etc/ssh/sshd_config.d/lab.conf": "KexAlgorithms curve25519-sha256\n",
    "etc/systemd/system.conf.d/lab.conf": `[Manager]\nDefaultEnvironment=${variables.join(" ")}\n`,
    "etc/cloud/cloud.cfg.d/90-lab.cfg": cloudInitSettings,
    "var/lib/cloud/seed/nocloud/meta-data": JSON.stringify({ "instance-id": machine.name, "local-hostname": machine.hostname }),
    "var/lib/cloud/seed/nocloud/user-data": machine.userData,
  };
}
