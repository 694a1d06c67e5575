/** The list of workloads, and one with its instances, an auction and its output. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { WorkloadsAnswer } from "@aether/core/internal/workloads/workload/routes";
import type { WorkloadShown } from "@aether/core/internal/workloads/scheduler/shapes";
import { isPast, state } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action } from "../parts/action.tsx";
import { Callout, Card, Command, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Timeline } from "../parts/events.tsx";
import { Auction, Instances, resourcesText } from "../parts/instances.tsx";
import { Output } from "../parts/output.tsx";
import { Slot } from "../parts/slot.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { FindingsAbout } from "../parts/verdict.tsx";
import { aether } from "../text/command.ts";
import { worstFirst } from "../text/tones.ts";
import { counted, cut, shellWord } from "../text/words.ts";

const nouns = ["workload", "placement", "auction", "agent"];

export const view: View = { List: Workloads, One: Workload };

function Workloads() {
  const read = useWorld<typeof WorkloadsAnswer.Type>(apiPaths.workloads.list, nouns);
  return (
    <>
      <Heading title="Workloads">
        <Search label="Filter workloads" />
        <Slot name="workloads.tools" of={{}} />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {({ workloads }) => (
            <Table
              label="Workloads, the worst first"
              rows={worstFirst(
                matching(workloads, (one) => [one.name, one.state, one.kind, one.type, one.tenant, one.node]),
                (one) => one.state,
              )}
              keyOf={({ name }) => name}
              empty={
                workloads.length === 0 ? (
                  <Empty command="aether run --help">There are no workloads. To learn how to run one:</Empty>
                ) : null
              }
              columns={{
                Workload: ({ name }) => <ThingLink thing={`workload/${name}`} />,
                State: (one) => <Status of={one.state} />,
                Ready: ({ ready, desired }) => `${ready} of ${desired}`,
                Kind: ({ kind, type }) => `${kind} ${type}`,
                Tenant: ({ tenant }) => tenant,
                Address: ({ address }) => address,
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
      <Heading title={id} status={read.value && <Status of={read.value.state} />}>
        {read.value && <Slot name="workload.tools" of={{ workload: read.value }} />}
        {read.value && <Steering workload={read.value} />}
      </Heading>
      <FindingsAbout things={[`workload/${id}`]} />
      <Loaded read={read}>{(workload) => <Details workload={workload} />}</Loaded>
    </>
  );
}

function Details({ workload }: { readonly workload: WorkloadShown }) {
  const { name, kind, type, ready, desired, revision, tenant, nextRunAt, waiting, instances, earlier, spec } = workload;
  const all = [...instances, ...earlier];
  const asked = all.find(({ placement }) => placement === state.place.query["instance"]);
  const chosen = asked ?? all[0];
  // The auction of the instance that the address names comes first, then the one that has failed, then that of the first instance.
  const auction = asked?.auction ?? waiting?.auction ?? chosen?.auction;
  return (
    <>
      {waiting !== null && (
        <Callout
          tone="warn"
          text={`${counted(waiting.instances, "instance")} without a node. ${waiting.reasons.map(({ text }) => text).join("; ")}`}
        >
          {!isPast() && <Command text={`aether workload show ${shellWord(name)}`} />}
        </Callout>
      )}
      <div class="card">
        <Facts
          of={{
            Kind: `${kind} ${type}`,
            Ready: `${ready} of ${desired}`,
            "Each needs": resourcesText(spec.template.resources),
            Pool: spec.constraints.pool,
            Revision: revision,
            Tenant: tenant,
            "Next run": nextRunAt !== null && <Time at={nextRunAt} />,
            Command: spec.template.command.length > 0 && <code>{cut(spec.template.command.map(shellWord).join(" "), 200)}</code>,
          }}
        />
      </div>
      <div class="columns">
        <div>
          <Card title="Instances">
            <Instances
              rows={all}
              chosen={chosen?.placement}
              tools={(instance) => <Slot name="instance.tools" of={{ workload, instance }} />}
              empty={<Empty>It has no instance.</Empty>}
            />
          </Card>
          {chosen !== undefined && !isPast() && (
            <Card title={`Output of ${chosen.name}`}>
              <Output key={chosen.state === "placed" ? "placed" : "started"} instance={chosen} />
            </Card>
          )}
          <Slot name="workload.cards" of={{ workload }} />
        </div>
        <div>
          {auction !== undefined && <Auction id={auction} />}
          <Timeline
            things={[
              `workload/${name}`,
              `auction/${name}`,
              `alert/*:${name}`,
              ...(chosen ? [`placement/${chosen.placement}`] : []),
            ]}
          />
        </div>
      </div>
    </>
  );
}

function Steering({ workload: { name, state: workloadState, spec } }: { readonly workload: WorkloadShown }) {
  const paths = apiPaths.workloads;
  if (workloadState === "removed") return null;
  if (workloadState === "stopped" || workloadState === "stopping")
    return (
      <Action label="Start" command={aether`workload start ${name}`} path={paths.start(name)} done={`${name} is starting.`} />
    );
  return (
    <>
      <Action
        label="Restart"
        command={aether`workload restart ${name}`}
        path={paths.restart(name)}
        question={`Restart ${name}?`}
        done={`${name} is restarting.`}
      >
        <p>Its instances are stopped and started again where they are.</p>
      </Action>
      {spec.service === undefined && (
        <Action
          label="Stop"
          command={aether`workload stop ${name}`}
          path={paths.stop(name)}
          question={`Stop ${name}?`}
          kind="danger"
          done={`${name} is stopping.`}
        >
          <p>All its instances end, and give up their places. Its volumes stay.</p>
        </Action>
      )}
    </>
  );
}
