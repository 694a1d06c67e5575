/** How an application's releases, stops and starts go. Its backups and restores are on its card of backups. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { state } from "../../data/state.ts";
import { useWorld } from "../../data/use-read.ts";
import type { Application } from "../../text/applications.ts";
import { listOrderActs, listReleaseActs, type ReleaseAct } from "../../text/acts.ts";
import { withQuery } from "../../text/place.ts";
import { ActLine, Acts } from "../act.tsx";
import type { ServiceList } from "../applications.tsx";
import { ThingLink } from "../basics.tsx";
import { GoBack } from "../edit/tools.tsx";
import { CopyAct } from "./copy.tsx";

export function ApplicationActs({ application: { name, services } }: { readonly application: Application }) {
  const isCopy = services[0]?.copyOf !== undefined;
  // A copy's first releases are steps of making it.
  const releases = listReleaseActs(services).filter((act) => !isCopy || act.services.some(({ previous }) => previous !== null));
  return (
    <Acts>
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
