import type { ComponentKind } from "@aether/core/internal/bundles/format/role-index";
import { gatherAether } from "./aether.ts";
import { gatherDepot } from "./depot.ts";
import type { Gatherer } from "./gatherer.ts";
import { gatherWheelhouse } from "./wheelhouse.ts";
import { gatherDocker } from "./docker.ts";
import { gatherHelm } from "./helm.ts";
import { gatherRke2 } from "./rke2.ts";
import { gatherImages } from "./images.ts";
import { gatherCharts } from "./charts.ts";
import { gatherAetherOps } from "./aether-ops.ts";

/** One line for each kind. They run in the order of installation. `files` and `debs` are not here: they run last, because the others add to them. */
export const gatherers: Partial<Record<ComponentKind, Gatherer>> = {
  service_account: ({ service_account: accounts }) => Promise.resolve(accounts && { accounts }),
  ssh: asWritten("ssh", ["openssh-server"]),
  sudoers: asWritten("sudoers", ["sudo"]),
  udev: asWritten("udev", ["udev"]),
  os_tuning: asWritten("os_tuning", ["kmod"]),
  aether: gatherAether,
  depot: gatherDepot,
  wheelhouse: gatherWheelhouse,
  docker: gatherDocker,
  helm: gatherHelm,
  rke2: gatherRke2,
  images: gatherImages,
  charts: gatherCharts,
  aether_ops: gatherAetherOps,
};

/** For a component whose settings are its section of the spec. `packages` hold the programs that it needs on the host. */
function asWritten(section: "ssh" | "sudoers" | "udev" | "os_tuning", packages: readonly string[]): Gatherer {
  return (spec, context) => {
    if (spec[section] !== undefined) context.needDebs(packages);
    return Promise.resolve(spec[section]);
  };
}
