/**
 * The part of the user data that only Hetzner's servers need. Hetzner attaches a private network while the server starts, so the interface
 * may come after cloud-init. Its DHCP sends a route to the network, but neither a default route nor name servers.
 */
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";

const awaitAddressSource = embed(import.meta.url, "./await-address.sh");
const awaitRouteSource = embed(import.meta.url, "./await-route.sh");

/** In cloud-init's words. Both lists belong before all else. */
export interface ServerSetup {
  readonly write_files: readonly { readonly path: string; readonly permissions: string; readonly content: string }[];
  readonly runcmd: readonly (readonly string[])[];
}

const scriptPath = "/usr/local/sbin/aether-default-route";
const unitName = "aether-default-route.service";

/** AETHER_ROOT marks a test's machine, which is a folder on somebody's computer. */
const command = (...lines: readonly string[]): readonly string[] => [
  "sh",
  "-c",
  ['[ -z "${AETHER_ROOT:-}" ] || exit 0', ...lines].join("\n"),
];

/**
 * Without an SSH key, Hetzner mails a password for root and marks it as expired. sudo, and packages that add a user, then fail. Nothing
 * needs that password, so it is removed.
 */
const removeExpiredPassword = "if grep -q '^root:[^:]*:0:' /etc/shadow; then usermod -p '*' root; fi";

const script = embed(import.meta.url, "./default-route.sh");

/** A loop, because the interface may come late at any boot, and a DHCP client may remove both settings when it renews its lease. */
const unit = `[Unit]
Description=Default route and name servers for a server without a public address

[Service]
ExecStart=/bin/sh -c 'while :; do ${scriptPath}; sleep 5; done'
Restart=always

[Install]
WantedBy=multi-user.target
`;

export function serverSetupFor({
  provider,
  hetzner,
  publicIp,
}: Pick<CloudSettings, "provider" | "hetzner" | "publicIp">): ServerSetup {
  if (provider !== "hetzner") return { write_files: [], runcmd: [] };
  if (hetzner.network === undefined) return { write_files: [], runcmd: [command(removeExpiredPassword)] };
  if (publicIp) return { write_files: [], runcmd: [command(removeExpiredPassword, awaitAddressSource.trimEnd())] };
  return {
    write_files: [
      { path: scriptPath, permissions: "0755", content: script },
      { path: `/etc/systemd/system/${unitName}`, permissions: "0644", content: unit },
    ],
    runcmd: [command(removeExpiredPassword, `systemctl enable --now --no-block ${unitName}`, awaitRouteSource.trimEnd())],
  };
}
