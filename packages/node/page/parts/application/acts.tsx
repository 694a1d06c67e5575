/** How an application's releases, stops, starts, scalings and removals go. Its backups and restores are on its card of backups. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";
import { state } from "../../data/state.ts";
import { useWorld } from "../../data/use-read.ts";
import { describeRemoval, describeScale, listOrderActs, listReleaseActs, type Act, type ReleaseAct } from "../../text/acts.ts";
import { withQuery } from "../../text/place.ts";
import { ActLine, Acts, askedAct } from "../act.tsx";
import type { ServiceList } from "../applications.tsx";
import { ThingLink } from "../basics.tsx";
import { GoBack } from "../edit/tools.tsx";
import { CopyAct } from "./copy.tsx";

/** `services` is empty once the application has gone. */
export function ApplicationActs({ name, services }: { readonly name: string; readonly services: readonly ServiceShown[] }) {
  const removal = describeRemoval(services, askedAct());
  const scaling = services.map(describeServiceScale).find(({ id }) => id === askedAct());
  const isCopy = services[0]?.copyOf !== undefined;
  // A copy's first releases are steps of making it.
  const releases = listReleaseActs(services).filter((act) => !isCopy || act.services.some(({ previous }) => previous !== null));
  return (
    <Acts>
      {removal && <ActLine key={removal.id} of={removal} serves={services.length === 0 ? undefined : { application: name }} />}
      {scaling && <ActLine key={scaling.id} of={scaling} serves={{ application: name }} />}
      {isCopy && <CopyAct name={name} />}
      {listOrderActs(services).map((act) => (
        <ActLine key={act.id} of={act} />
      ))}
      {releases.map((act) => (
        <ReleaseLine key={act.id} of={act} application={name} />
      ))}
    </Acts>
  );
}

function describeServiceScale(service: ServiceShown): Act {
  const { name: id, total, ready, stoppedInstances = [], trouble, failing } = service;
  const wanted = service.state === "stopped" ? 0 : total - stoppedInstances.length;
  return describeScale({
    id,
    name: nameInApplication(service),
    total,
    wanted,
    // During a release both sides run.
    ready: service.state === "deploying" ? Math.min(ready, wanted) : ready,
    reason: failing?.reason ?? trouble ?? undefined,
    isFailing: failing !== undefined,
  });
}

/** The release of one request, until another has taken its place. */
export function RequestedRelease({ application, requestedAt }: { readonly application: string; readonly requestedAt: number }) {
  const read = useWorld<ServiceList>(withQuery(apiPaths.applications.list, { application }), ["app-service", "deployment"]);
  const [act] = listReleaseActs((read.value?.services ?? []).filter(({ deployment }) => deployment?.requestedAt === requestedAt));
  return act === undefined ? null : <ReleaseLine of={act} application={application} />;
}

/** The services of a larger release go back one by one, in their table. */
function ReleaseLine({ of: act, application }: { readonly of: ReleaseAct; readonly application: string }) {
  const only = act.services.length === 1 ? act.services[0] : undefined;
  return (
    <ActLine of={act} serves={{ application }}>
      {state.place.view !== "deployments" && <ThingLink thing={`deployment/${act.id}`}>Details</ThingLink>}
      {act.state === "succeeded" && only?.previous != null && (
        <GoBack label="Undo the release" service={only} previous={only.previous} />
      )}
    </ActLine>
  );
}
