/** The image's settings, and the check that this process runs in the image: docs/internals/metal.md. */
import { parseToken, type Token } from "@aether/core/internal/cluster/agent-protocol/token";
import { parseJson } from "@aether/core/internal/kernel/json";
import { parseIp } from "@aether/core/internal/kernel/ip";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import type { InstallerAccess } from "../host/boot/esp.ts";
import { bytesAt } from "../host/hardware/sysfs.ts";
import { addedAddresses } from "../agent/link/join-settings.ts";
import { InstallFault } from "./fault.ts";
import type { ImageNetwork } from "./network/bring-up.ts";

export interface Settings {
  readonly addresses: readonly string[];
  readonly token: Token;
  readonly network: ImageNetwork;
  readonly lldpSeconds: number | undefined;
}

const settingsFile = "/etc/aether/installer.json";

/** Null outside the generic image: only there `/` is the kernel's own `rootfs`, and holds the settings. */
export function imageSettings(root: string): Settings | null {
  const mounts = bytesAt(root, "proc/self/mounts").toString().split("\n");
  const [, , type] = mounts.findLast((line) => line.split(" ")[1] === "/")?.split(" ") ?? [];
  const file = bytesAt(root, settingsFile);
  return type === "rootfs" && file.length > 0 ? parseSettings(file) : null;
}

const isIp = (value: unknown): boolean => typeof value === "string" && parseIp(value) !== null;
const isWhole = (value: unknown, min: number, max: number): boolean =>
  Number.isInteger(value) && Number(value) >= min && Number(value) <= max;
const isAddresses = (value: unknown): value is string[] =>
  Array.isArray(value) &&
  value.length > 0 &&
  value.every((each) => typeof each === "string" && (parseAddress(each)?.port ?? 0) > 0);

const networkRules: Readonly<Record<keyof ImageNetwork, (value: unknown) => boolean>> = {
  bond: (value) => /^[a-z0-9.-]{1,16}$/.test((value as { mode?: string } | null)?.mode ?? ""),
  vlan: (value) => isWhole(value, 1, 4_094),
  mtu: (value) => isWhole(value, 576, 65_535),
  address: (value) => typeof value === "string" && isIp(/^(.*)\/\d{1,3}$/.exec(value)?.[1]),
  gateway: isIp,
  dns: (value) => Array.isArray(value) && value.every(isIp),
};

export function parseSettings(bytes: Uint8Array): Settings {
  const wrong = (key: string): InstallFault => new InstallFault(`${settingsFile} has no valid ${key}`, "build the image again");
  const decoded = decodeText(bytes);
  const { format, addresses, token, network = {}, lldpSeconds } = parseFields("text" in decoded ? decoded.text : "");
  const parsed = typeof token === "string" ? parseToken(token) : null;
  if (format !== 1) throw wrong("format");
  if (!isAddresses(addresses)) throw wrong("addresses");
  if (parsed === null) throw wrong("token");
  if (lldpSeconds !== undefined && !isWhole(lldpSeconds, 0, 600)) throw wrong("lldpSeconds");
  if (typeof network !== "object" || network === null) throw wrong("network");
  for (const [key, value] of Object.entries(network))
    if (!Object.hasOwn(networkRules, key) || !networkRules[key as keyof ImageNetwork](value)) throw wrong(`network.${key}`);
  return { addresses: addedAddresses([], addresses), token: parsed, network, lldpSeconds: lldpSeconds as number | undefined };
}

/** Updates the image's settings from the file that the agent left on the EFI system partition. Damaged fields are ignored. */
export function withAccess(settings: Settings, text: string | null): Settings {
  const access: { readonly [Key in keyof InstallerAccess]?: unknown } = parseFields(text ?? "");
  const hex = (value: unknown, otherwise: string): string =>
    typeof value === "string" && /^[0-9a-f]{32}$/.test(value) ? value : otherwise;
  const { token, addresses } = settings;
  // At most half of the address list is the agent's. The rest stays for the image's addresses, which are known to work from this network.
  const newer = isAddresses(access.addresses) ? access.addresses.slice(0, 8) : [];
  return {
    ...settings,
    addresses: addedAddresses(addresses, newer),
    token: { ...token, clusterId: hex(access.clusterId, token.clusterId), pin: hex(access.pin, token.pin) },
  };
}

const parseFields = (text: string): Readonly<Record<string, unknown>> => ({ ...(parseJson(text) as object) });
