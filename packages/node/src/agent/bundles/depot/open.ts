/** The depot's two parts of an agent, on a real host. An agent without a role loads neither. */
import { hostControl, ownFacts } from "../../maintenance/host-control/host-control.ts";
import type { OperationHost } from "../../maintenance/operation/handlers.ts";
import type { DriverHost } from "../../maintenance/rollout/driver.ts";
import { BundleDriver } from "./driver.ts";
import { FirstPull } from "./first-pull.ts";
import { roleHostOf, type RolePorts } from "./role-host.ts";

export function openFirstPull(ports: OperationHost): FirstPull {
  const { refusal } = hostControl(ports, ownFacts(), () => Promise.reject(new Error("a role boots no installer")));
  return new FirstPull({ ...ports, refusal, host: roleHostOf(ports) });
}

export const bundleDriverOn = (ports: RolePorts) => ({
  openDriver: (host: DriverHost) => new BundleDriver(host, roleHostOf(ports)),
});
