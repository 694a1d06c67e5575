import type { Domain } from "../kernel/domain.ts";
import { alert, silence } from "./alert/nouns.ts";
import { findingRoutes } from "./finding/routes.ts";
import { verdictRoutes } from "./health/routes.ts";
import { diskContentsRoutes } from "./disk-contents/routes.ts";
import { logSink, logSinkGrant } from "./log-sink/log-sink.ts";
import { metricsExport } from "./metrics-export/metrics-export.ts";
import { metricsTargetRoutes } from "./metrics-targets/routes.ts";
import { overviewRoutes } from "./overview/routes.ts";
import { receiver } from "./receiver/receiver.ts";
import { rehearsalRoutes } from "./rehearsal/routes.ts";
import { telemetryRoutes } from "./telemetry/routes.ts";
import { threshold } from "./threshold/threshold.ts";
import { whyRoutes } from "./why/routes.ts";

export const monitoringDomain: Domain = {
  nouns: [metricsExport, alert, silence, threshold, receiver, logSink],
  secretGrants: [logSinkGrant],
  routes: [
    findingRoutes,
    verdictRoutes,
    overviewRoutes,
    telemetryRoutes,
    diskContentsRoutes,
    whyRoutes,
    rehearsalRoutes,
    metricsTargetRoutes,
  ],
};
