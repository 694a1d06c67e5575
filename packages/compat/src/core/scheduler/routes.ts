import { volumeRoutes } from "@aether/core/internal/storage/volume/routes";
import { workloadRoutes as today } from "@aether/core/internal/scheduling/workload/routes";

export * from "@aether/core/internal/scheduling/workload/routes";
export const workloadRoutes = { ...today, routes: { ...today.routes, ...volumeRoutes.routes } };
