/** The output of a workload or of all services of an application, at `#/logs/KIND%2FNAME`. The filters `service` and `instance` choose one. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { useEffect, useState } from "preact/hooks";
import { href, setFilter } from "../data/navigation.ts";
import { isPast, state } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { serviceNouns } from "../data/use-serving.ts";
import type { ServiceList } from "../parts/applications.tsx";
import { Empty, Failure, Heading, Loaded, ThingLink } from "../parts/basics.tsx";
import { Output } from "../parts/output.tsx";
import { withQuery } from "../text/place.ts";
import { nameInApplication, withoutRelease } from "@aether/core/internal/workloads/names/words";

const LogsLink = ({ id, query = {} }: { readonly id: string; readonly query?: Readonly<Record<string, string>> }) =>
  isPast() ? null : (
    <a class="button" href={href({ view: "logs", id, query })}>
      Logs
    </a>
  );

export const view: View = {
  One: Logs,
  actionsOn: ({ kind }) => (["Application", "Service", "Workload"].includes(kind) ? ["Logs"] : []),
  slots: {
    "application.tools": ({ name }) => <LogsLink id={`application/${name}`} />,
    "service.tools": ({ service }) => <LogsLink id={`application/${service.application}`} query={{ service: service.name }} />,
    "workload.tools": ({ workload }) => <LogsLink id={`workload/${workload.name}`} />,
  },
};

function Logs({ id }: { readonly id: string }) {
  const [kind, name = ""] = id.split("/");
  const service = state.place.query["service"] ?? "";
  const path = kind === "application" ? withQuery(apiPaths.applications.list, { application: name }) : null;
  const read = useWorld<ServiceList>(path, serviceNouns);
  const services = read.value?.services.filter(({ application }) => application === name) ?? [];
  const sides = services.flatMap((one) => (service === "" || one.name === service ? one.sides : []));
  const workload = useWorld<WorkloadShown>(path === null ? apiPaths.workloads.get(name) : null, []).value;
  const title = withoutRelease(workload?.fullName ?? name);
  const chosen = services.find((one) => one.name === service)?.fullName ?? title;
  const output = (workloads: readonly string[]) => <Together key={service} name={chosen} workloads={workloads} />;
  const present =
    path === null ? output([name]) : <Loaded read={read}>{() => output(sides.map((side) => side.workload))}</Loaded>;
  return (
    <>
      <Heading title={`Logs of ${title}`} status={<ThingLink thing={id}>Back to {title}</ThingLink>}>
        {services.length > 1 && (
          <select aria-label="Service" value={service} onChange={(event) => setFilter("service", event.currentTarget.value)}>
            <option value="">All services</option>
            {services.map((one) => (
              <option key={one.name} value={one.name}>
                {nameInApplication(one)}
              </option>
            ))}
          </select>
        )}
      </Heading>
      {isPast() ? <Empty>Output is not shown in the past.</Empty> : present}
    </>
  );
}

function Together({ name, workloads }: { readonly name: string; readonly workloads: readonly string[] }) {
  const [known, setKnown] = useState<ReadonlyMap<string, readonly InstanceShown[]>>(new Map());
  const instances = workloads.flatMap((workload) => known.get(workload) ?? []);
  return (
    <div class="tall">
      {workloads.map((workload) => (
        <Reader key={workload} workload={workload} onRead={(own) => setKnown((old) => new Map(old).set(workload, own))} />
      ))}
      {instances.length > 0 ? <Output name={name} instances={instances} /> : <Empty>No node has a log of {name}.</Empty>}
    </div>
  );
}

function Reader({ workload, onRead }: { readonly workload: string; readonly onRead: (own: readonly InstanceShown[]) => void }) {
  const { value, problem } = useWorld<WorkloadShown>(apiPaths.workloads.get(workload), ["workload", "placement"]);
  const asked = state.place.query["instance"];
  useEffect(() => value && onRead(chooseInstances(value, asked)), [value, asked]);
  return problem ? <Failure problem={problem} /> : null;
}

/** Without current instances, as after a stop, the last one still has its output. */
function chooseInstances({ instances, earlier }: WorkloadShown, asked: string | undefined): readonly InstanceShown[] {
  if (asked !== undefined) return [...instances, ...earlier].filter(({ placement }) => placement === asked);
  return instances.length > 0 ? instances : earlier.slice(0, 1);
}
