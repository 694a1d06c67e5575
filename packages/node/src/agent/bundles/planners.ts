import { planAether } from "./components/aether.ts";
import { planDepot } from "./components/depot.ts";
import { planDebs } from "./components/debs.ts";
import { planFiles } from "./components/files.ts";
import { planOsTuning } from "./components/os-tuning.ts";
import { planServiceAccount } from "./components/service-account.ts";
import { planSsh } from "./components/ssh.ts";
import { planSudoers } from "./components/sudoers.ts";
import { planUdev } from "./components/udev.ts";
import type { Planners } from "./launcher/converge.ts";

/** One line for each kind of component. */
export const planners: Planners = {
  debs: planDebs,
  service_account: planServiceAccount,
  ssh: planSsh,
  sudoers: planSudoers,
  udev: planUdev,
  os_tuning: planOsTuning,
  files: planFiles,
  aether: planAether,
  depot: planDepot,
};
