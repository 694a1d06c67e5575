/** The daemon's power switches. A driver is loaded when a level first needs it. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { OpenEnclosure } from "../chassis/driver.ts";
import { findBay, chassisFenceDevice } from "./chassis-device.ts";
import type { OpenFenceDevice, ResolveSecret } from "../devices/fence-device.ts";
import { withHostCheck } from "./host-check.ts";
import { MemberProvider, type MemberParts } from "./provider-device.ts";

export function makeFenceDevices(p: MemberParts): {
  readonly openSwitch: OpenFenceDevice;
  readonly resolveSecret: ResolveSecret;
  readonly openEnclosure: OpenEnclosure;
  readonly secrets: MemberProvider["secrets"];
} {
  const provider = new MemberProvider(p);
  const { resolveSecret, secrets } = provider;
  const openEnclosure: OpenEnclosure = async (manager, signal) =>
    (await import("../chassis/enclosure.ts")).openEnclosure(manager, await resolveSecret(manager.password), signal);
  const openDevice: OpenFenceDevice = async (node, level, signal) => {
    switch (level.type) {
      case "provider":
        return provider.openSwitch(node, signal);
      case "redfish":
        return (await import("../devices/redfish/system.ts")).openRedfish(level, resolveSecret, signal);
      case "outlet":
        return (await import("../devices/redfish/outlets.ts")).openOutlets(level, resolveSecret, signal);
      case "ipmi":
        return (await import("../devices/ipmi/ipmitool.ts")).openIpmi(level, resolveSecret, signal);
      case "chassis": {
        const { manager, slot } = findBay(p.store.world, node);
        return chassisFenceDevice(await openEnclosure(manager, signal), slot);
      }
    }
  };
  const openSwitch: OpenFenceDevice = async (node, level, signal) => {
    const device = await openDevice(node, level, signal);
    // The provider finds the machine by the cluster's own records, and not by what an operator has typed.
    if (level.type === "provider") return device;
    const systemUuid = level.type === "redfish" ? p.store.world.get(agents, node)?.row.report?.state.systemUuid : undefined;
    return withHostCheck(device, node, systemUuid);
  };
  return { openSwitch, resolveSecret, openEnclosure, secrets };
}
