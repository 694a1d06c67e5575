import type { Domain } from "../kernel/domain.ts";
import { auction } from "./auction/nouns.ts";
import { rebalanceRoutes } from "./rebalance/routes.ts";
import { workload } from "./workload/workload.ts";

export const schedulingDomain: Domain = { nouns: [workload, auction], routes: [rebalanceRoutes] };
