/**
 * Aether's ssh login on a cloud machine (docs/internals/cluster.md).
 *
 * The machine admits certificates of the CAs that its node trusts, so the login follows a rotation of the cluster secret by itself.
 * The command knows the machine by the public host key in its labels, which it reads from the vendor.
 */
import { dirname } from "node:path";
import type { Labels } from "@aether/cloud/internal/contract/provider";
import { preamble, writeFile } from "@aether/cloud/internal/hosts/scripts";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { sshAuthority, sshPublicKey, type SshKey } from "../../base/pki/ssh-keys.ts";
import { paths } from "./start-script.ts";
import type { CloudConfig } from "./user-data.ts";

/** Not root: Hetzner lets root's password expire, which refuses keys too, and other vendors' images forbid root's login. */
export const loginUser = "aether-admin";
export const hostKeyLabel = "aether-host-key";

/** cloud-init and Google's guest agent replace /etc/ssh/ssh_host_*, so the host key lies elsewhere. */
export const loginPaths = {
  hostKey: "/etc/ssh/aether/host_key",
  /** The public keys of the CAs that the node was last seen to trust. At first, that of the CA which made the machine. */
  authorities: "/etc/ssh/aether/authorities",
  keysCommand: "/etc/ssh/aether/authorized-keys.sh",
  sshdConfig: "/etc/ssh/aether/sshd_config",
} as const;

/** Base 36, because a label's value has at most 63 small letters and digits. */
export const hostKeyLabels = ({ point }: SshKey): Labels => ({
  [hostKeyLabel]: BigInt(`0x${point.toString("hex")}`).toString(36),
});

/** Whoever can put these on a member's machine has credentials that change the vendor's account. `key` is a public key in hex. */
export const loginKeyLabels = (key: string): Labels => ({ "aether-login-key": key.slice(0, 60) });

/** The public host key. Null for a machine without the login. */
export function readHostKey(labels: Labels): string | null {
  const label = labels[hostKeyLabel] ?? "";
  if (!/^[a-z0-9]{1,50}$/.test(label)) return null;
  let point = 0n;
  for (const digit of label) point = point * 36n + BigInt(Number.parseInt(digit, 36));
  return sshPublicKey(Buffer.from(point.toString(16).padStart(64, "0"), "hex"));
}

/** `ca` is the PEM of the cluster's CA. */
export const loginConfig = (hostKey: SshKey, ca: string): CloudConfig => ({
  write_files: [
    { path: loginPaths.hostKey, permissions: "0600", content: hostKey.privateKey },
    { path: `${loginPaths.hostKey}.pub`, permissions: "0644", content: `${hostKey.publicKey}\n` },
    { path: loginPaths.authorities, permissions: "0644", content: `${sshAuthority(ca)}\n` },
    { path: loginPaths.keysCommand, permissions: "0755", content: keysCommand },
    { path: loginPaths.sshdConfig, permissions: "0644", content: sshdConfig },
  ],
  runcmd: [["sh", "-c", setupScript]],
});

/** One `HostKey` turns off the default ones, so those of other types are named again. */
const sshdConfig = `HostKey ${loginPaths.hostKey}
HostKey /etc/ssh/ssh_host_ecdsa_key
HostKey /etc/ssh/ssh_host_rsa_key
Match User ${loginUser}
AuthenticationMethods publickey
PermitRootLogin prohibit-password
AuthorizedKeysCommand /bin/sh ${loginPaths.keysCommand}
AuthorizedKeysCommandUser root
`;

const keysCommand = fillScript(embed(import.meta.url, "./authorized-keys.sh"), {
  state: paths.state,
  kept: loginPaths.authorities,
});

/** The unit is `ssh` on Debian and Ubuntu, and `sshd` elsewhere. A reload keeps open sessions. */
const reloadSshd = "systemctl try-reload-or-restart ssh.service || systemctl try-reload-or-restart sshd.service";

/** sshd refuses a private key beside another key's public file, so that file goes first. */
export const replaceHostKeyScript = ({ privateKey, publicKey }: SshKey): string => `${preamble}rm -f ${loginPaths.hostKey}.pub
${writeFile(loginPaths.hostKey, "0600", privateKey)}${writeFile(`${loginPaths.hostKey}.pub`, "0644", `${publicKey}\n`)}
sync ${dirname(loginPaths.hostKey)}
${reloadSshd}`;

const setupScript = fillScript(embed(import.meta.url, "./set-up-login.sh"), {
  user: loginUser,
  config: loginPaths.sshdConfig,
  reload_sshd: reloadSshd,
});
