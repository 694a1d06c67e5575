/** A small Debian with systemd, sshd, sudo and apt, built once from this computer's package sources and kept. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

/** Of the user `careful`, whose sudo asks for it. The sudo of `admin` does not, and `guest` has none. */
export const sudoPassword = "it's $ecret";

export const labCache = join(import.meta.dirname, "../../../../../node_modules/.cache/aether-lab");

const basePackages = ["systemd-sysv", "openssh-server", "sudo", "libstdc++6", "apt"];

const ownRelease = '"$(. /etc/os-release; echo "$VERSION_CODENAME")" "$root.new" "$sources"';
const ownMirror = `$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)`;
/** mmdebstrap does not read this computer's settings of apt, which say whether its mirror may be behind. */
const ownSettings = '--aptopt="$(apt-config dump Acquire::Check-Valid-Until)"';
const otherRelease = (release: string): string =>
  `${ownSettings} ${release} "$root.new" "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${ownMirror} ${release} main"`;

// Units that set up a kernel or hardware are taken out: in the lab both are this computer's.
const recipe = (packages: readonly string[], release: string | undefined): string => `set -eu
root=$1
[ ! -d "$root" ] || exit 0
rm -rf --one-file-system "$root.new"
sources=/etc/apt/sources.list.d/$(. /etc/os-release; echo "$ID").sources
[ -f "$sources" ] || sources=/etc/apt/sources.list
unshare --mount mmdebstrap --quiet --mode=root --variant=essential --format=directory --dpkgopt=force-unsafe-io \\
  --include=${packages.join(",")} ${release === undefined ? ownRelease : otherRelease(release)}
cd "$root.new"
find etc/systemd/system lib/systemd/system/ -path '*.wants/*' ! -name ssh.service ! -name systemd-journald.s* -delete
rm -rf etc/ssh/ssh_host_* usr/share/doc usr/share/man usr/share/locale lib/systemd/system-generators
: >etc/resolv.conf
: >etc/machine-id
printf '[Journal]\\nStorage=volatile\\nReadKMsg=no\\nAudit=\\n' >etc/systemd/journald.conf
printf 'AuthorizedKeysFile /etc/ssh/authorized_keys\\nKexAlgorithms curve25519-sha256\\n' >etc/ssh/sshd_config.d/lab.conf
sed -i '/pam_loginuid\\|pam_limits\\|pam_motd/d' etc/pam.d/sshd etc/pam.d/sudo
for user in admin careful guest; do chroot . useradd -m -s /bin/bash -g users $user; done
echo "careful:$2" | chroot . chpasswd
printf 'Defaults !fqdn\\nadmin ALL=(ALL) NOPASSWD: ALL\\ncareful ALL=(ALL) ALL\\n' >etc/sudoers.d/lab
echo 'echo a start file that talks' >home/admin/.bashrc
mv "$root.new" "$root"
`;

/** Its path. The first call for a list of packages takes a minute or two; others wait for it. `release`: by default this computer's. */
export async function debianRoot(morePackages: readonly string[] = ["nftables"], release?: string): Promise<string> {
  mkdirSync(labCache, { recursive: true, mode: 0o700 });
  const script = recipe([...basePackages, ...morePackages], release);
  const root = join(labCache, createHash("sha256").update(script).digest("hex").slice(0, 12));
  await promisify(execFile)("flock", [labCache, "sh", "-c", script, "sh", root, sudoPassword]);
  return root;
}
