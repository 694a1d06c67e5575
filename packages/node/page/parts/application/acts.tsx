/** How an application's releases, stops and starts go. Its backups and restores are on its card of backups. */
import type { Application } from "../../text/applications.ts";
import { listOrderActs, listReleaseActs, type ReleaseAct } from "../../text/acts.ts";
import { ActLine, Acts } from "../act.tsx";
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

/** The services of a larger release go back one by one, in their table. */
export function ReleaseLine({ of: act, application }: { readonly of: ReleaseAct; readonly application: string }) {
  const only = act.services.length === 1 ? act.services[0] : undefined;
  return (
    <ActLine of={act} serves={{ application }}>
      <ThingLink thing={`deployment/${act.id}`}>Details</ThingLink>
      {act.state === "succeeded" && only?.previous != null && (
        <GoBack label="Undo the release" service={only} previous={only.previous} />
      )}
    </ActLine>
  );
}
