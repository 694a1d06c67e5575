/** The buttons that stop, start and restart an application, a service or one instance. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { request } from "../data/api.ts";
import { aether } from "../text/command.ts";
import { Action } from "./action.tsx";
import { Callout } from "./basics.tsx";
import type { Answers } from "./form.tsx";
import { requireConsent, StakesOf } from "./stakes.tsx";
import { instanceName } from "@aether/core/internal/workloads/names/words";

interface ServiceStopsProps {
  readonly scope: "Application" | "Service";
  /** The application's name, or the service's id. */
  readonly id: string;
  readonly services: readonly ServiceShown[];
}

const isStopped = ({ state }: ServiceShown): boolean => state === "stopped" || state === "stopping";

export function ServiceStops({ scope, id, services: all }: ServiceStopsProps) {
  const services = all.filter(({ state }) => state !== "removing" && state !== "empty");
  const name = scope === "Service" ? (services[0]?.fullName ?? id) : id;
  const running = services.filter((service) => !isStopped(service));
  const hasStops = running.length < services.length || services.some(({ stoppedInstances }) => stoppedInstances !== undefined);
  return (
    <>
      {hasStops && (
        <Action
          label="Start"
          command={aether`app start ${name}`}
          path={apiPaths.stops[`start${scope}`](id)}
          done={`${name} is starting.`}
        />
      )}
      {running.length > 0 && (
        <>
          <Action
            label="Restart"
            command={aether`app restart ${name}`}
            path={apiPaths.stops[`restart${scope}`](id)}
            question={`Restart ${name}?`}
            done={`${name} is restarting.`}
          >
            <p>Its instances are drained and restarted in turn.</p>
          </Action>
          <Action
            label="Stop"
            command={aether`app stop ${name}`}
            path={apiPaths.stops[`stop${scope}`](id)}
            question={`Stop ${name}?`}
            kind="danger"
            done={`${name} is stopping.`}
          >
            <p>
              It is drained, and stays stopped until you start it. Its volumes stay, and the scheduled jobs that need it pause.
            </p>
            {running.map((service) => (
              <BelowMinimum key={service.name} service={service} left={0} />
            ))}
          </Action>
        </>
      )}
    </>
  );
}

function BelowMinimum({ service, left }: { readonly service: ServiceShown; readonly left: number }) {
  const { name, fullName = name, minAvailable = 0 } = service;
  return left >= minAvailable ? null : (
    <Callout tone="warn" text={`This takes ${fullName} below its min_available of ${minAvailable}.`} />
  );
}

/** `id` is the instance's, such as "etcd.2". */
export function InstanceStops({ workload, id }: { readonly workload: WorkloadShown; readonly id: string }) {
  const { type, stoppedInstances = [], state, minAvailable = 0, desired } = workload;
  if (type === "job" || state === "removed") return null;
  const name = instanceName(workload, id);
  const hasData =
    workload.kind !== "vm" && workload.spec.template.volumes.some(({ readOnly, ofApplication }) => !readOnly && !ofApplication);
  return (
    <>
      {state === "stopped" || stoppedInstances.includes(id) ? (
        <Action
          label="Start"
          command={aether`workload start ${name}`}
          path={apiPaths.stops.startInstance(id)}
          done={`${name} is starting.`}
        />
      ) : (
        <>
          <Action
            label="Restart"
            command={aether`workload restart ${name}`}
            path={apiPaths.stops.restartInstance(id)}
            question={`Restart ${name}?`}
            done={`${name} is restarting.`}
          >
            <p>It is restarted as soon as enough other instances are ready.</p>
          </Action>
          <Action
            label="Stop"
            command={aether`workload stop ${name}`}
            path={apiPaths.stops.stopInstance(id)}
            question={`Stop ${name}?`}
            kind="danger"
            done={`${name} is stopping.`}
          >
            <p>It stays stopped until you start it. Its volumes stay.</p>
            {desired <= minAvailable && (
              <Callout tone="warn" text={`This takes its service below its min_available of ${minAvailable}.`} />
            )}
          </Action>
        </>
      )}
      {hasData && <StartEmpty id={id} name={name} />}
    </>
  );
}

function StartEmpty({ id, name }: { readonly id: string; readonly name: string }) {
  const commands = [{ type: "StartWorkloadInstance", id, empty: true }];
  const path = apiPaths.stops.startInstance(id);
  const run = async (answers: Answers): Promise<void> => {
    await request(path, { method: "POST", body: { empty: true, ...(await requireConsent(commands, answers)) } });
  };
  return (
    <Action
      label="Start empty"
      command={aether`workload start ${name} --empty`}
      path={path}
      run={run}
      kind="danger"
      question={`Start ${name} with empty volumes?`}
      done={`${name} is starting with empty volumes.`}
    >
      <p>It is stopped, its data is replaced with none, and it starts again.</p>
      <StakesOf commands={commands} />
    </Action>
  );
}
