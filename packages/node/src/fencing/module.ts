/** Fences, power and chassis on a member. The provider that switches machines also keeps secrets, so `secrets` is given here. */
import { handOver, handOverMs } from "../cluster/controllers/leader-handover.ts";
import type { RunningMember } from "../cluster/member/member.ts";
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import { chassisController } from "./chassis/controller.ts";
import { fenceController } from "./fence/controller.ts";
import { powerHandlers } from "./fence/handlers.ts";
import { powerController } from "./fence/power-controller.ts";
import { uuidController } from "./fence/uuid-controller.ts";
import type { FencePorts } from "./fence/level-run.ts";
import { makeFenceDevices } from "./fence/devices.ts";

interface Ports extends FencePorts {
  readonly node: string;
  readonly member: Pick<RunningMember, "driver">;
}

export const fencingModule = defineModule({
  start: ({ daemon: { configuration, dialAt, clock, tls }, store, gateway, timers }: ClusterServices) => {
    const switches = makeFenceDevices({ configuration, store, dialAt, now: clock.now, caKeys: () => tls.caKeys() });
    const ports = { ...switches, gateway, timers };
    return { gives: switches, controllers: [chassisController(ports), uuidController(ports)] };
  },
  controllers: (p: Ports) => [
    fenceController(p),
    powerController({ ...p, handOver: () => handOver(p.member.driver, handOverMs) }),
  ],
  handlers: (serve) => serve(powerHandlers, (s) => ({ ...s.operations, openSwitch: s.openSwitch })),
});
