import * as current from "@aether/core/internal/cluster/cloud-instance/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cloud-instance/state";
export { failedAttemptsMax as fruitlessMax } from "@aether/core/internal/cluster/cloud-instance/state";
export const evolveInstance = withAnyEvent(current.evolveCloudInstance);
