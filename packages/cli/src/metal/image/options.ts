/** The flags of the image commands, checked before anything is built. */
import { isIP } from "node:net";
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { cacheFolder } from "../../base/tools/cache.ts";
import { bondModes } from "./commands.ts";
import type { DebianOptions } from "./debian.ts";
import type { ImageNetwork } from "./generic-image.ts";
import type { PartOptions } from "./parts.ts";

export const wrongFlag = (flag: string, value: string | number, expected: string) =>
  usage(`--${flag} ${JSON.stringify(value)} is not possible`, `give ${expected}`);

export function integerIn(call: Invocation, flag: string, least: number, most: number): number | undefined {
  const value = call.integer(flag);
  if (value !== undefined && (value < least || value > most)) throw wrongFlag(flag, value, `a number from ${least} to ${most}`);
  return value;
}

export const debianOptions = (call: Invocation, shell: Pick<Shell, "env">): DebianOptions => ({
  cache: cacheFolder(shell.env),
  sources: call.text("sources"),
  refresh: call.switched("refresh"),
});

export function partOptions(call: Invocation, shell: Pick<Shell, "env">): PartOptions {
  const kernel = call.text("kernel") ?? "full";
  const console = call.text("console");
  if (kernel !== "full" && kernel !== "lab") throw wrongFlag("kernel", kernel, "full or lab");
  if (console !== undefined && !/^(?:tty|ttyS|hvc)\d{1,2}(?:,\d{4,7}(?:[noe][78]r?)?)?$/.test(console))
    throw wrongFlag("console", console, "a device such as tty0, ttyS0 or ttyS1,115200");
  return { ...debianOptions(call, shell), kernel, console };
}

export function givenAddresses(call: Invocation): readonly string[] {
  const addresses = call.texts("address").flatMap((text) => text.split(","));
  const wrong = addresses.find((address) => parseAddress(address) === null);
  if (wrong !== undefined) throw wrongFlag("address", wrong, "HOST:PORT, such as 10.0.0.1:8400");
  return addresses;
}

export function installerNetwork(call: Invocation): ImageNetwork {
  const mode = call.text("bond");
  const vlan = integerIn(call, "vlan", 1, 4_094);
  const address = call.text("ip");
  const gateway = call.text("gateway");
  if (mode !== undefined && !bondModes.includes(mode)) throw wrongFlag("bond", mode, `one of ${bondModes.join(", ")}`);
  const [, ip = "", bits] = /^(.+)\/(\d{1,3})$/.exec(address ?? "") ?? [];
  if (address !== undefined && (isIP(ip) === 0 || Number(bits) > (isIP(ip) === 4 ? 32 : 128)))
    throw wrongFlag("ip", address, "an address with its prefix length, such as 10.0.0.50/24");
  if (gateway !== undefined && (address === undefined || isIP(gateway) !== isIP(ip)))
    throw wrongFlag("gateway", gateway, "--ip too, and an address of the same family");
  return { bond: mode === undefined ? undefined : { mode }, vlan, address, gateway };
}
