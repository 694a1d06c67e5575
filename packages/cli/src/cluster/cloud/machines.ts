/** A cloud: this computer makes the first machines, and starts, stops and destroys all of them. The leader adds, replaces and removes. */
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import type { Machines } from "../provision/machines.ts";
import { prepareAgents } from "./cloud-agents.ts";
import { planDestruction } from "./cloud-destroy.ts";
import { startInCloud, stopInCloud } from "./cloud-power.ts";
import { makeCloudProvisioner } from "./cloud-provisioner.ts";
import { prepareMembers } from "./cloud-scale.ts";
import { prepareReplacement } from "./replace.ts";

export const cloudMachines = (settings: CloudSettings): Machines => ({
  provisioner: makeCloudProvisioner(settings),
  start: startInCloud,
  stop: stopInCloud,
  prepareMembers,
  prepareAgents: (s, call, count, pool) => prepareAgents(s, count, pool, call.texts("ignore-check")),
  prepareReplacement,
  planDestruction: (doomed) => planDestruction(doomed, settings),
});
