/** Renders the tables of docs/reference/blueprint-toml.md, which follow its written introduction. */
import { jobsMax } from "../release/job.ts";
import { routesMax } from "../release/release.ts";
import { servicesMax } from "../deployment/events.ts";
import { renderKeyTable } from "../../config/toml/reference.ts";
import { scalingKeys } from "./scaling.ts";
import { applicationKeys, deploymentKeys, foreignKeys, jobKeys, routeKeys, serviceKeys, stepKeys } from "./schema.ts";
import { applicationVolumeKeys, applicationVolumesMax } from "./volumes.ts";

export const generatedMark = "<!-- The rest is generated from packages/core/src/delivery/blueprint/schema.ts. -->";

const foreign = Object.keys(foreignKeys)
  .map((name) => `\`${name}\``)
  .join(", ");

export const renderKeys = (): string =>
  [
    renderKeyTable(
      "The application",
      "These keys stand at the top. `[environment]` holds variables for all services and jobs. " +
        "`[backup]` is the [backup policy](../guides/storage/volume-backups.md#back-up-all-volumes-of-an-application) of all that write to a volume.",
      applicationKeys,
    ),
    renderKeyTable(
      "[[services]]",
      `At most ${servicesMax}. A service also takes every key and table of a [workload file](workload-toml.md) except ${foreign}.`,
      serviceKeys,
    ),
    renderKeyTable(
      "[[services.routes]]",
      `Requests that the [entrances](../guides/delivery/ingress.md) send to the service. At most ${routesMax}.`,
      routeKeys,
    ),
    renderKeyTable(
      "[[jobs]]",
      `At most ${jobsMax} [jobs](../guides/delivery/application-jobs.md). ` +
        `A job also takes every key and table of a [workload file](workload-toml.md) ` +
        "except `tenant`, such as `schedule` and `timeout`.",
      jobKeys,
    ),
    renderKeyTable(
      "[[volumes]]",
      `At most ${applicationVolumesMax} [volumes of the application](../guides/storage/application-volumes.md). ` +
        "An entry of a service's or job's `volumes` with the same `name` mounts one, and has only `path`, `access` and `fill` besides. " +
        "`[volumes.backup]` takes the keys of a workload's `[backup]`, and `service`, in which the hooks run.",
      applicationVolumeKeys,
    ),
    renderKeyTable("[deployment]", "For all services. `[services.deployment]` overrides its keys for one.", deploymentKeys),
    renderKeyTable(
      "[[deployment.steps]]",
      "A canary's steps. Without any: 5% for 5m, 25% for 10m, 50% for 10m. A last step of 100% is added; if you write it, its `observe` is the hold.",
      stepKeys,
    ),
    renderKeyTable(
      "[scaling]",
      "Turns [scaling](../guides/delivery/scaling.md) on for all services. `[services.scaling]` does so for one, or overrides its keys.",
      scalingKeys,
    ),
  ].join("\n");
