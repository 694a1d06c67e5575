/** The list of workloads, and one with its instances, their usage and output, and its definition. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { WorkloadsAnswer } from "@aether/core/internal/scheduling/workload/routes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { useMemo } from "preact/hooks";
import { call } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { isPast, may, state } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action } from "../parts/action.tsx";
import { RunNow } from "../parts/application/jobs.tsx";
import { Address, ApplicationLink } from "../parts/applications.tsx";
import { Callout, Card, Command, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Timeline } from "../parts/events.tsx";
import { Auction, Instances, needsText } from "../parts/instances.tsx";
import { Output } from "../parts/output.tsx";
import { Slot } from "../parts/slot.tsx";
import { Filters, matching, Search, Table } from "../parts/table.tsx";
import { FindingsAbout } from "../parts/verdict.tsx";
import { WorkloadActs } from "../parts/workload/acts.tsx";
import { Definition, Secrets, Volumes } from "../parts/workload/definition.tsx";
import { Usage } from "../parts/workload/usage.tsx";
import { WhyCard } from "../parts/why.tsx";
import { aether } from "../text/command.ts";
import type { Hit } from "../text/search.ts";
import { worstFirst } from "../text/tones.ts";
import { counted } from "../text/words.ts";
import { withoutApplication, withoutRelease } from "@aether/core/internal/workloads/names/words";
import { InstanceStops } from "../parts/stops.tsx";
import { shownState } from "@aether/core/internal/monitoring/finding/shown-state";

const nouns = ["workload", "placement", "auction", "agent", "alert"];

export const view: View = { List: Workloads, One: Workload, search };

async function search(): Promise<readonly Hit[]> {
  const { workloads } = await call<typeof WorkloadsAnswer.Type>(`${apiPaths.workloads.list}?consistency=stale`);
  return workloads.map(({ name, fullName, state: now, kind, type, application, nextRunAt }) => {
    const whileRunning = [nextRunAt === null ? "Restart" : "Run now", "Stop"];
    return {
      kind: "Workload",
      name: withoutRelease(fullName ?? name),
      to: { view: "workloads", id: name },
      state: now,
      application,
      detail: `${kind} ${type}${application === undefined ? "" : ` of ${application}`}`,
      actions: now === "stopped" || now === "stopping" ? ["Start"] : whileRunning,
    };
  });
}

type Named = Pick<WorkloadShown, "name" | "fullName">;

const titleOf = ({ name, fullName = name }: Named): string => withoutRelease(fullName);

/** During a deployment a service has one workload for each release. */
function Release({ of }: { readonly of: Named }) {
  const number = of.fullName?.slice(`${titleOf(of)}-r`.length);
  return number ? <span class="quiet"> release {number}</span> : null;
}

function Workloads() {
  const read = useWorld<typeof WorkloadsAnswer.Type>(apiPaths.workloads.list, nouns);
  const { query } = state.place;
  const rows = useMemo(() => {
    const wanted = query["state"];
    const chosen = read.value?.workloads.filter((one) => wanted === undefined || one.state === wanted) ?? [];
    const found = matching(chosen, (one) => [one.name, one.fullName, one.state, one.kind, one.type, one.tenant, one.node]);
    return worstFirst(found, shownState);
  }, [read.value, query]);
  return (
    <>
      <Heading title="Workloads">
        <Filters keys={["state"]} />
        <Search label="Filter workloads" />
        <Slot name="workloads.tools" of={{}} />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {({ workloads }) => (
            <Table
              label="Workloads, the worst first"
              rows={rows}
              keyOf={({ name }) => name}
              empty={
                workloads.length === 0 ? (
                  <Empty command="aether run --help">There are no workloads. To learn how to run one:</Empty>
                ) : null
              }
              columns={{
                Workload: (one) => [
                  <ThingLink thing={`workload/${one.name}`}>{withoutApplication(titleOf(one))}</ThingLink>,
                  <Release of={one} />,
                ],
                State: (one) => <Status of={shownState(one)} />,
                Ready: ({ ready, desired }) => `${ready} of ${desired}`,
                Kind: ({ kind, type }) => `${kind} ${type}`,
                Application: ({ application }) => application && <ApplicationLink name={application} />,
                Tenant: ({ tenant }) => tenant,
                // Visitors reach a release by its application's address, not by that of one instance.
                Address: ({ address, application }) => application === undefined && address && <Address of={address} />,
                Since: ({ since }) => <Time at={since} />,
                "Waits for": ({ waiting }) => waiting?.reasons[0]?.text,
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

function Workload({ id }: { readonly id: string }) {
  const read = useWorld<WorkloadShown>(apiPaths.workloads.get(id), nouns);
  return (
    <>
      <Heading
        title={titleOf(read.value ?? { name: id })}
        status={read.value && [<Release of={read.value} />, <Status of={shownState(read.value)} />]}
      >
        {read.value && <Slot name="workload.tools" of={{ workload: read.value }} />}
        {read.value && <Steering workload={read.value} />}
      </Heading>
      {read.value && <WorkloadActs workload={read.value} />}
      <FindingsAbout things={[`workload/${id}`]} />
      <Loaded read={read}>{(workload) => <Details workload={workload} />}</Loaded>
    </>
  );
}

function Details({ workload }: { readonly workload: WorkloadShown }) {
  const { name, waiting, instances, earlier } = workload;
  const all = [...instances, ...earlier];
  const asked = all.find(({ placement }) => placement === state.place.query["instance"]);
  const chosen = asked ?? all[0];
  // Without current instances, as after a stop, the last one still has its output.
  const watched = asked === undefined && instances.length > 0 ? instances : all.filter((each) => each === chosen);
  // The auction of the instance that the address names comes first, then the one that has failed, then that of the first instance.
  const auction = asked?.auction ?? waiting?.auction ?? chosen?.auction;
  const things = [`workload/${name}`, `auction/${name}`, `alert/*:${name}`, `placement/${asked?.placement ?? `${name}.*`}`];
  return (
    <>
      <WhyCard thing={`workload/${name}`} />
      {waiting !== null && (
        <Callout
          tone="warn"
          text={`${counted(waiting.instances, "instance")} without a node. ${waiting.reasons.map(({ text }) => text).join("; ")}`}
        >
          {!isPast() && <Command text={aether`workload show ${workload.fullName ?? name}`} />}
        </Callout>
      )}
      {workload.stoppedInstances?.map((id) => (
        <Callout key={id} tone="idle" text={`${id} is stopped.`}>
          <InstanceStops workload={workload} id={id} />
        </Callout>
      ))}
      <Summary workload={workload} />
      <Card
        title="Instances"
        tools={asked && all.length > 1 && <a href={href({ view: "workloads", id: name })}>Show all instances below</a>}
      >
        <Instances
          rows={all}
          chosen={asked?.placement}
          tools={(instance) => (
            <>
              <Slot name="instance.tools" of={{ workload, instance }} />
              {instances.includes(instance) && hasInstanceTools(workload) && (
                <InstanceStops workload={workload} id={instance.name} />
              )}
            </>
          )}
          empty={<Empty>It has no instance.</Empty>}
        />
      </Card>
      <div class="columns">
        <div>
          {watched.length > 0 && !isPast() && (
            <>
              {watched.some((each) => instances.includes(each)) && <Usage workload={workload} instances={watched} />}
              <Output name={asked?.name ?? titleOf(workload)} instances={watched} />
            </>
          )}
          <Volumes workload={workload} />
          <Secrets workload={workload} />
          <Slot name="workload.cards" of={{ workload }} />
          {may(apiPaths.overview.search) && <Timeline things={things} />}
        </div>
        <div>
          <Definition workload={workload} />
          {auction !== undefined && may(apiPaths.log.auction(auction)) && <Auction id={auction} />}
        </div>
      </div>
    </>
  );
}

/** For a single instance without data, the workload's own buttons do the same. */
const hasInstanceTools = ({ spec }: WorkloadShown): boolean =>
  spec.replicas > 1 || spec.type === "daemon" || spec.template.volumes.length > 0;

const Summary = ({ workload }: { readonly workload: WorkloadShown }) => (
  <div class="card">
    <Facts
      of={{
        Application: workload.application && <ApplicationLink name={workload.application} />,
        Kind: `${workload.kind} ${workload.type}`,
        Ready: `${workload.ready} of ${workload.desired}`,
        "Each needs": needsText(workload.spec.template),
        Revision: workload.revision,
        Tenant: workload.tenant,
        Owner: workload.owner,
        "Last run": workload.outcome && <Status of={workload.outcome} />,
        "Next run": workload.nextRunAt !== null && <Time at={workload.nextRunAt} />,
      }}
    />
  </div>
);

function Steering({ workload }: { readonly workload: WorkloadShown }) {
  const { name, state: workloadState, spec, application } = workload;
  const title = titleOf(workload);
  const paths = apiPaths.workloads;
  // A release is stopped and started with its service.
  const service = application === undefined ? undefined : spec.service;
  if (workloadState === "removed") return null;
  if (workloadState === "stopped" || workloadState === "stopping")
    return (
      <Action
        label="Start"
        command={aether`workload start ${title}`}
        path={service ? apiPaths.stops.startService(service) : paths.start(name)}
        done={`${title} is starting.`}
      />
    );
  return (
    <>
      {spec.schedule === undefined ? (
        <Action
          label="Restart"
          command={aether`workload restart ${workload.fullName ?? name}`}
          path={paths.restart(name)}
          question={`Restart ${title}?`}
          done={`${title} is restarting.`}
        >
          <p>Its instances are stopped and started again where they are.</p>
        </Action>
      ) : (
        <RunNow job={workload} />
      )}
      <Action
        label="Stop"
        command={aether`workload stop ${title}`}
        path={service ? apiPaths.stops.stopService(service) : paths.stop(name)}
        question={`Stop ${title}?`}
        kind="danger"
        done={`${title} is stopping.`}
      >
        <p>All its instances end, and give up their places. Its volumes stay.</p>
      </Action>
    </>
  );
}
