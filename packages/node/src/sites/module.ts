/** Edge sites on a member. */
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";

export const sitesModule = defineModule<ClusterServices, object, object>({});
