/**
 * A bridge that was given no MAC address takes the lowest of its ports. So it changes when a container starts or ends, and the other containers
 * are cut off until their ARP entry for the gateway runs out. Debian 12's netavark gives none (github.com/containers/netavark/pull/833).
 */
import { readdir } from "node:fs/promises";
import { textIn } from "@aether/system/internal/read-or-empty";
import { NotInstalled, runTool } from "../tool.ts";

const folder = "/sys/class/net";
/** NET_ADDR_SET in the kernel's uapi/linux/netdevice.h. */
const setByProgram = "3";

const lackOfIp = "ip is not installed, so a container's start can cut off the other containers; install iproute2";

/**
 * Sets the present address of each of netavark's bridges, so that it stays. Never rejects: a bridge goes with its last container.
 * Resolves with what the node lacks for it, or with null.
 */
export async function pinBridgeAddresses(): Promise<string | null> {
  const interfaces = await readdir(folder).catch(() => []);
  for (const bridge of interfaces.filter((name) => /^podman\d+$/.test(name))) {
    if (textIn(`${folder}/${bridge}/addr_assign_type`).trim() === setByProgram) continue;
    const address = textIn(`${folder}/${bridge}/address`).trim();
    try {
      await runTool("ip", ["link", "set", "dev", bridge, "address", address]);
    } catch (error) {
      if (error instanceof NotInstalled) return lackOfIp;
    }
  }
  return null;
}
