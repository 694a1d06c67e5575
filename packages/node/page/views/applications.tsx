/** The list of applications, and one with its services, traffic, jobs and releases. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { DeploymentSummary, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { useMemo } from "preact/hooks";
import { call } from "../data/api.ts";
import { isPast } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import { serviceNouns, useServing } from "../data/use-serving.ts";
import type { View } from "../data/views.ts";
import { ApplicationActs } from "../parts/application/acts.tsx";
import { ApplicationBackups } from "../parts/application/backups.tsx";
import { Graph } from "../parts/application/graph.tsx";
import { Jobs } from "../parts/application/jobs.tsx";
import { Traffic } from "../parts/application/traffic.tsx";
import {
  Addresses,
  ApplicationLink,
  DeploymentState,
  ServiceState,
  stateToRank,
  type ServiceList,
} from "../parts/applications.tsx";
import { Callout, Card, Empty, Facts, Heading, Loaded, ThingLink, Time } from "../parts/basics.tsx";
import { LastLines } from "../parts/last-lines.tsx";
import { WhyCard } from "../parts/why.tsx";
import { Slot } from "../parts/slot.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { FindingsAbout } from "../parts/verdict.tsx";
import { groupApplications, stateOfService, type Application } from "../text/applications.ts";
import { withQuery } from "../text/place.ts";
import type { Hit } from "../text/search.ts";
import { toneOf, worstFirst } from "../text/tones.ts";
import { cut, sentenceCase, shareText } from "../text/words.ts";
import { nameInApplication, releaseTitle, withoutApplication } from "@aether/core/internal/workloads/names/words";
import { ServiceStops } from "../parts/stops.tsx";
import { shownServiceState } from "@aether/core/internal/monitoring/finding/shown-state";

export const view: View = { List: Applications, One: OneApplication, search };

async function search(): Promise<readonly Hit[]> {
  const { services } = await call<ServiceList>(`${apiPaths.applications.list}?consistency=stale`);
  return groupApplications(services).flatMap(({ name, state, addresses, services: own }) => {
    const to = { view: "applications", id: name };
    return [
      { kind: "Application", name, to, state, detail: addresses.join(" ") },
      ...own.map((service) => ({
        kind: "Service",
        name: nameInApplication(service),
        to,
        state: stateOfService(service),
        detail: `of ${name}`,
        isRow: true,
      })),
    ];
  });
}

const wordsOf = ({ name, state, tenant, addresses, services }: Application): readonly unknown[] => [
  name,
  state,
  tenant,
  ...addresses,
  ...services.flatMap((service) => [service.name, service.fullName]),
];

function Applications() {
  const read = useWorld<ServiceList>(apiPaths.applications.list, serviceNouns);
  const serving = useServing({}, { visit: "recent" });
  const all = useMemo(() => groupApplications(read.value?.services ?? [], serving?.outages), [read.value, serving]);
  return (
    <>
      <Heading title="Applications">
        <Search label="Filter applications" />
        <Slot name="applications.tools" of={{}} />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {() => (
            <Table
              label="Applications, the worst first"
              rows={worstFirst(matching(all, wordsOf), stateToRank)}
              keyOf={({ name }) => name}
              empty={
                all.length === 0 ? <Empty command="aether deploy --help">No application is deployed. To learn how:</Empty> : null
              }
              columns={{
                Application: ({ name }) => <ApplicationLink name={name} />,
                State: ({ state }) => <ServiceState of={state} />,
                Address: (one) => <Addresses of={one} max={2} />,
                Ready: ({ ready, total }) => `${ready} of ${total}`,
                Services: ({ services }) => cut(services.map(nameInApplication).join(", "), 60),
                Version: ({ versions }) => cut(versions.join(", "), 40),
                Expires: ({ services: [first] }) => first?.expiresAt !== undefined && <Time at={first.expiresAt} />,
                Tenant: ({ tenant }) => tenant,
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

function OneApplication({ id }: { readonly id: string }) {
  const read = useWorld<ServiceList>(withQuery(apiPaths.applications.list, { application: id }), serviceNouns);
  const serving = useServing({ application: id }, { visit: true, maxAgeMs: 30_000 });
  const recent = useServing({ application: id }, { visit: "recent" });
  const outages = [...(recent?.outages ?? []), ...(serving?.outages ?? [])];
  const application = groupApplications(read.value?.services ?? [], outages).find(({ name }) => name === id);
  const serves = application?.state === "running" && serving?.state === "serves";
  return (
    <>
      <Heading title={id} status={application && <ServiceState of={serves ? "serves" : application.state} />}>
        {application && <ServiceStops scope="Application" id={id} services={application.services} />}
        {application && <Slot name="application.tools" of={{ name: id, services: application.services }} />}
      </Heading>
      {read.value && <ApplicationActs name={id} services={application?.services ?? []} />}
      <Loaded read={read}>
        {() => (application ? <Details application={application} /> : <Empty>There is no application {id}.</Empty>)}
      </Loaded>
    </>
  );
}

function Details({ application }: { readonly application: Application }) {
  const { name, services, versions, ready, total, tenant } = application;
  const { copyOf, expiresAt, hostAccess } = services[0] ?? {};
  const jobs = services[0]?.jobs ?? [];
  const routed = services.filter(({ routes }) => routes.length > 0);
  const things = [
    ...services.flatMap((service) => [
      ...["app-service", "routing"].map((noun) => `${noun}/${service.name}`),
      `deployment/${service.deployment?.id}`,
      ...service.sides.map(({ workload }) => `workload/${workload}`),
    ]),
    ...jobs.map((job) => `workload/${job.name}`),
  ];
  return (
    <>
      {application.outages.map(({ id, name: service, why }) => (
        <Callout key={id} tone="bad" text={`${service} does not serve: ${why}.`} />
      ))}
      {services.map((one) => (
        <Untried key={one.name} service={one} />
      ))}
      <FindingsAbout things={things} />
      <WhyCard thing={`app/${name}`} />
      {services.map((one) => (
        <Condition key={one.name} service={one} />
      ))}
      <div class="card">
        <Facts
          of={{
            Address: <Addresses of={application} max={10} />,
            Ready: `${ready} of ${total}`,
            Version: versions.join(", "),
            Stage: services[0]?.stage,
            "Host access": hostAccess?.join(", "),
            "Copy of": copyOf !== undefined && <ApplicationLink name={copyOf} />,
            "Deleted with its volumes": expiresAt !== undefined && <Time at={expiresAt} />,
            Tenant: tenant,
          }}
        />
      </div>
      {routed.length > 0 && !isPast() && <Traffic services={routed} />}
      <Services application={application} />
      <Graph application={application} />
      {jobs.length > 0 && <Jobs jobs={jobs} />}
      {expiresAt === undefined && <ApplicationBackups name={name} />}
      <Slot name="application.cards" of={{ name, services }} />
      <Releases application={application} />
    </>
  );
}

function Untried({ service }: { readonly service: ServiceShown }) {
  const { deployment } = service;
  if (!deployment?.isUntried) return null;
  const release = `Release ${deployment.release} of ${nameInApplication(service)}`;
  return (
    <Callout tone="warn" text={`${release} is not tried yet. Start tries it, and rolls it back if it fails.`}>
      <ThingLink thing={`deployment/${deployment.id}`}>Open the deployment</ThingLink>
    </Callout>
  );
}

function Condition({ service }: { readonly service: ServiceShown }) {
  const { state, trouble, failing } = service;
  const name = nameInApplication(service);
  if (failing !== undefined)
    return (
      <>
        <Callout tone="bad" text={`${name} is failing: ${failing.reason}`} />
        <LastLines of={failing.lastLines} />
      </>
    );
  if (trouble === null || (state !== "degraded" && state !== "deploying")) return null;
  const shown = shownServiceState(service);
  return <Callout tone={toneOf(shown)} text={`${name} ${shown === "unknown" ? "may be down" : `is ${shown}`}: ${trouble}`} />;
}

const Services = ({ application: { services, outages } }: { readonly application: Application }) => (
  <Card title="Services">
    <Table
      label="Services"
      rows={services}
      keyOf={({ name }) => name}
      columns={{
        Service: (service) => {
          const name = nameInApplication(service);
          const [first] = service.sides;
          return first ? <ThingLink thing={`workload/${first.workload}`}>{name}</ThingLink> : name;
        },
        State: (one) =>
          one.state === "deploying" && one.deployment !== null ? (
            <ThingLink thing={`deployment/${one.deployment.id}`}>
              <ServiceState of={stateOfService(one)} />
            </ThingLink>
          ) : (
            <ServiceState of={outages.some(({ id }) => id === one.name) ? "down" : stateOfService(one)} />
          ),
        Ready: ({ ready, total, stoppedInstances }) =>
          `${ready} of ${total}${stoppedInstances ? `, ${stoppedInstances.length} stopped` : ""}`,
        Release: ({ sides }) =>
          sides.map(({ workload, release, share }) => (
            <div key={release}>
              <ThingLink thing={`workload/${workload}`}>{release}</ThingLink>
              {sides.length > 1 && <span class="quiet"> {shareText(share)}</span>}
            </div>
          )),
        Actions: (service) => (
          <div class="tools">
            <Slot name="service.tools" of={{ service }} />
            <ServiceStops scope="Service" id={service.name} services={[service]} />
          </div>
        ),
      }}
    />
  </Card>
);

function Releases({ application: { name, services } }: { readonly application: Application }) {
  const path = withQuery(apiPaths.deployments.list, { application: name });
  const read = useWorld<{ readonly deployments: readonly DeploymentSummary[] }>(path, ["deployment"]);
  const isStable = ({ service, release }: DeploymentSummary): boolean =>
    services.some((one) => one.name === service && one.release === release);
  return (
    <Card title="Releases">
      <Loaded read={read}>
        {({ deployments }) => (
          <Table
            label="Releases, the newest first"
            rows={deployments.filter(({ application }) => application === name).toSorted((a, b) => b.requestedAt - a.requestedAt)}
            pageRows={10}
            keyOf={({ id }) => id}
            empty={<Empty>No deployment of it is on record.</Empty>}
            columns={{
              Deployment: (one) => [
                <ThingLink thing={`deployment/${one.id}`}>
                  {sentenceCase(releaseTitle(withoutApplication(one.fullName ?? one.id)))}
                </ThingLink>,
                isStable(one) && <span class="count">stable</span>,
              ],
              State: (one) => <DeploymentState of={one} />,
              Version: ({ version }) => version,
              Strategy: ({ strategy }) => strategy,
              Requested: ({ requestedAt }) => <Time at={requestedAt} />,
              By: ({ by }) => by,
              Reason: ({ reason }) => reason,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}
