/** The drivers of systems. Each is loaded at its first use. */
import type { System } from "@aether/core/internal/maintenance/rollout/protocol";
import type { RolePorts } from "../../bundles/depot/role-host.ts";
import type { DriverHost, SystemDriver } from "./driver.ts";

type DriverModule<D extends System["driver"]> = { openDriver(host: DriverHost): SystemDriver<D> | Promise<SystemDriver<D>> };

export const drivers: { readonly [D in System["driver"]]?: (ports: RolePorts) => Promise<DriverModule<D>> } = {
  image: () => import("./image/driver.ts"),
  nixos: () => import("./nixos/driver.ts"),
  packages: () => import("./packages/driver.ts"),
  bundle: async (ports) => (await import("../../bundles/depot/open.ts")).bundleDriverOn(ports),
};
