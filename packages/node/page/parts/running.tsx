/** What runs, on the first screen: the applications, and how many workloads are in each state. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { href } from "../data/navigation.ts";
import { isPast, may } from "../data/state.ts";
import { useRead, useWorld } from "../data/use-read.ts";
import { serviceNouns, useServing } from "../data/use-serving.ts";
import { groupApplications } from "../text/applications.ts";
import { withQuery } from "../text/place.ts";
import { worstFirst } from "../text/tones.ts";
import { counted, numberText } from "../text/words.ts";
import { Addresses, ApplicationLink, ServiceState, stateToRank, type ServiceList } from "./applications.tsx";
import { Card, Empty, Loaded, Status } from "./basics.tsx";
import { Slot } from "./slot.tsx";

const servicesMax = 300;
const linesMax = 8;
/** The first screen stays open for days, so it reads less eagerly than other views. */
const restFactor = 4;

export function Running() {
  const read = useWorld<ServiceList>(
    withQuery(apiPaths.applications.list, { limit: servicesMax }),
    serviceNouns,
    Infinity,
    restFactor,
  );
  const serving = useServing({}, { visit: "recent", restFactor });
  const tools = [<Slot name="overview.tools" of={{}} />, <a href={href({ view: "applications" })}>All applications</a>];
  return (
    <Card title="Applications" tools={tools}>
      <Loaded read={read}>
        {({ services, next }) => {
          const applications = worstFirst(groupApplications(services, serving?.outages), stateToRank);
          if (applications.length === 0) return <Empty>No application is deployed.</Empty>;
          const others = applications.length - linesMax;
          return (
            <>
              <ul class="lines applications">
                {applications.slice(0, linesMax).map((one) => (
                  <li key={one.name}>
                    <b>
                      <ApplicationLink name={one.name} />
                    </b>
                    <Addresses of={one} max={2} />
                    <span class="quiet">{`${one.ready} of ${one.total} ready`}</span>
                    <ServiceState of={one.state} />
                  </li>
                ))}
              </ul>
              {(others > 0 || next !== undefined) && (
                <p class="more">
                  {next === undefined ? `And ${others} more.` : `These are the worst of the first ${servicesMax} services.`}
                </p>
              )}
            </>
          );
        }}
      </Loaded>
      {may(apiPaths.workloads.states) && !isPast() && <WorkloadCounts />}
    </Card>
  );
}

function WorkloadCounts() {
  const { value } = useRead<{ readonly states: Readonly<Record<string, number>> }>(apiPaths.workloads.states, {
    nouns: ["workload", "placement", "agent"],
    restFactor,
  });
  const states = worstFirst(Object.entries(value?.states ?? {}), ([state]) => state);
  const all = states.reduce((sum, [, count]) => sum + count, 0);
  return all === 0 ? null : (
    <p class="legend more">
      <a href={href({ view: "workloads" })}>{counted(all, "workload")}:</a>
      {states.map(([state, count]) => (
        <a key={state} href={href({ view: "workloads", query: { state } })}>
          <Status of={state}>{`${numberText(count)} ${state}`}</Status>
        </a>
      ))}
    </p>
  );
}
