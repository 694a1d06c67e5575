/** Making and replacing cloud machines on a member. */
import type { LeaderDutiesOptions } from "../cluster/controllers/leader-duties.ts";
import { defineModule, type MemberBase } from "../cluster/module-contract.ts";
import { watchSteadiness } from "../cluster/runner/outage.ts";
import { cloudInstanceController, type CloudPort, type CloudInstanceControllerParts } from "./provisioning/controller.ts";

export const maintenanceModule = defineModule({
  start: ({ daemon: { configuration, settings, dialAt, tls } }: MemberBase) => {
    const cloud: CloudPort = {
      // The providers are loaded only by a leader in a cloud.
      connect: async (request) =>
        (await import("./provisioning/connect.ts")).connectCloud({ ...request, configuration, settings, dialAt }),
      onChange: (changed) => {
        const stops = [settings.onChange(changed), tls.onSwitch(changed)];
        return () => stops.forEach((stop) => stop());
      },
    };
    return { gives: { cloud } };
  },
  controllers: (p: CloudInstanceControllerParts & Pick<LeaderDutiesOptions, "member" | "now">) => [
    cloudInstanceController({ ...p, steadyMs: watchSteadiness(p.member.store, p.now) }),
  ],
});
