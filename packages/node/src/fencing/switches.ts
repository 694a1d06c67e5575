/** The daemon's power switches. A driver is loaded when a level first needs it. */
import type { OpenSwitch, ResolveSecret } from "./power-switch.ts";
import { MemberProvider, type MemberParts } from "./provider-switch.ts";

export function makeSwitches(p: MemberParts): { readonly openSwitch: OpenSwitch; readonly resolveSecret: ResolveSecret } {
  const provider = new MemberProvider(p);
  const { resolveSecret } = provider;
  const openSwitch: OpenSwitch = async (node, level, signal) => {
    switch (level.type) {
      case "provider":
        return provider.openSwitch(node, signal);
      case "redfish":
        return (await import("./redfish/system.ts")).openRedfish(level, resolveSecret, signal);
      case "outlet":
        return (await import("./redfish/outlets.ts")).openOutlets(level, resolveSecret, signal);
      case "ipmi":
        return (await import("./ipmi/ipmitool.ts")).openIpmi(level, resolveSecret, signal);
      default:
        throw new Error(`there is no driver for ${level.type}`);
    }
  };
  return { openSwitch, resolveSecret };
}
