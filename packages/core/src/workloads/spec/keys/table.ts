/**
 * Every key of a workload file, in the order of the reference page. Each is declared once, in a file of this folder, and all else is
 * derived from this table:
 *
 * - the reader, its errors, the reference page, the JSON Schema and the CRD (file/schema.ts)
 * - the Schema and the type of the stored spec (spec.ts)
 * - the conversion to the stored spec and back (convert.ts)
 * - the checks of feature levels and of tenants, and the line of a rule's fault (places.ts)
 */
import { backupSection } from "./backup.ts";
import { healthSection, readinessSection, rolesSection } from "./checks.ts";
import { containerKeys, containerSections } from "./container.ts";
import { filesSection, mountsSection, volumeMountsSection, volumesSection } from "./data.ts";
import { initSection, restartSection, stopSection } from "./lifecycle.ts";
import { machineKeys, machineSections } from "./machine.ts";
import { peersSection } from "./peers.ts";
import { constraintsSection, portsSection } from "./placing.ts";
import { placingKeys, runKeys } from "./run.ts";

/** The keys that stand above the first section. */
export const topKeys = { ...runKeys, ...placingKeys, ...containerKeys, ...machineKeys };

/** The reference page has `[network]` before the other sections of a machine. */
const { network, ...otherMachineSections } = machineSections;

export const sections = {
  ports: portsSection,
  files: filesSection,
  volumes: volumesSection,
  init: initSection,
  backup: backupSection,
  mounts: mountsSection,
  ...containerSections,
  volume_mounts: volumeMountsSection,
  health: healthSection,
  readiness: readinessSection,
  roles: rolesSection,
  restart: restartSection,
  stop: stopSection,
  peers: peersSection,
  constraints: constraintsSection,
  network,
  ...otherMachineSections,
};

export const rootKeys = { ...topKeys, ...sections };
