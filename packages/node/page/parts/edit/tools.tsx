/** The buttons that change workloads and applications, for the slots of their views. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { describeLeftUsers, listUsersFirst } from "@aether/core/internal/delivery/application/removal";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { useState } from "preact/hooks";
import { call, failure, request } from "../../data/api.ts";
import { goTo, href } from "../../data/navigation.ts";
import { mayChange, shown, state } from "../../data/state.ts";
import { useWorld } from "../../data/use-read.ts";
import type { Slots } from "../../data/views.ts";
import { removalId, scaleId } from "../../text/acts.ts";
import { randomHex } from "../../text/bytes.ts";
import { aether } from "../../text/command.ts";
import { placeOfThing, withQuery, type Place } from "../../text/place.ts";
import { Action } from "../action.tsx";
import type { ServiceList } from "../applications.tsx";
import { Callout, type Children } from "../basics.tsx";
import { Check, Field, Select, type Answers } from "../form.tsx";
import { TypedName } from "../guards.tsx";
import { agreedNames, requireConsent, StakesOf } from "../stakes.tsx";
import { OwnerBadge, useOwner } from "./owner.tsx";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";

/** Leads to a view that plans a file. */
export const PlanLink = ({ to, children }: { readonly to: Partial<Place> } & Children) =>
  mayChange(apiPaths.files.plan) ? (
    <a class="button" href={href(to)}>
      {children}
    </a>
  ) : null;

const isDeclaredAlone = ({ spec }: WorkloadShown): boolean => (spec.service ?? spec.application) === undefined;
const isStopped = (workload: WorkloadShown): boolean => ["stopping", "stopped", "removed"].includes(workload.state);

export function WorkloadTools({ workload }: Slots["workload.tools"]) {
  const { name, type } = workload;
  const isOwn = isDeclaredAlone(workload);
  const owned = useOwner(isOwn && workload.owner !== undefined ? `workload/${name}` : null);
  if (workload.state === "removed" && isOwn)
    return (
      <Action
        label="Recover"
        command={aether`workload recover ${name}`}
        path={apiPaths.workloads.recover(name)}
        done={`${name} is back, and stopped.`}
      />
    );
  return (
    <>
      {owned !== null && <OwnerBadge of={owned} />}
      <Migrate workload={workload} />
      {isOwn && type === "service" && !isStopped(workload) && <ScaleWorkload workload={workload} />}
      {isOwn && <PlanLink to={{ view: "edit", id: `workload/${name}` }}>Edit</PlanLink>}
      {isOwn && (
        <Action
          label="Remove"
          command={aether`workload remove ${name}`}
          path={apiPaths.workloads.remove(name)}
          kind="danger"
          question={`Remove ${name}?`}
          follow={`workload/${name}`}
          asked={removalId([name])}
        >
          <p>Its instances end. Its volumes stay, and it can be recovered for 7 days.</p>
          <StakesOf commands={[{ type: "RemoveWorkload", id: name }]} />
        </Action>
      )}
    </>
  );
}

export function ScaleWorkload({
  workload: { name, spec: shownSpec },
  backTo,
}: {
  readonly workload: WorkloadShown;
  readonly backTo?: number;
}) {
  const declaring = (spec: WorkloadShown["spec"], count: string | undefined) => [
    { type: "DeclareWorkload", id: name, spec: { ...spec, replicas: Number(count ?? spec.replicas) } },
  ];
  const run = async (answers: Answers): Promise<void> => {
    const { count } = answers;
    const now = await call<WorkloadShown>(apiPaths.workloads.get(name));
    // Declaring it would also start it.
    if (isStopped(now)) throw failure(`${name} is ${now.state}`, "start it first");
    const consent = await requireConsent(declaring(now.spec, count), answers);
    const body = { spec: { ...now.spec, replicas: Number(count) }, ...consent };
    await request(apiPaths.workloads.declare(name), {
      method: "PUT",
      body,
      ifVersion: now.version,
    });
  };
  return (
    <Action
      {...(backTo === undefined ? { id: "scale", label: "Scale" } : { label: "Scale back" })}
      command={({ count }) => aether`workload scale ${name} --instances ${count}`}
      method="PUT"
      path={apiPaths.workloads.declare(name)}
      run={run}
      question={`Scale ${name}`}
      follow={`workload/${name}`}
      asked={({ count }) => scaleId(name, Number(count))}
    >
      {({ count }: Answers) => (
        <>
          <Field
            label="Instances"
            name="count"
            type="number"
            min={0}
            max={5_000}
            value={backTo ?? shownSpec.replicas}
            required
            hint="Until its file is applied again. An instance that ends keeps only its volumes."
          />
          <StakesOf commands={declaring(shownSpec, count)} />
        </>
      )}
    </Action>
  );
}

function Migrate({ workload: { name, instances } }: { readonly workload: WorkloadShown }) {
  const machines = instances.filter(({ migration, state: phase }) => migration !== undefined && phase === "running");
  if (machines.length === 0) return null;
  const chosenBy = ({ placement = machines[0]!.placement }: Answers) => machines.find((each) => each.placement === placement);
  const commandOf = (answers: Answers): string => {
    const chosen = chosenBy(answers);
    return chosen
      ? aether`workload migrate ${chosen.fullName ?? chosen.name} --to ${answers["to"]} --verify?${"verify" in answers}`
      : "";
  };
  const run = async (answers: Answers): Promise<void> => {
    const id = randomHex(4);
    const chosen = chosenBy(answers);
    if (chosen === undefined) throw failure("the chosen instance no longer runs there", "choose an instance again");
    const body = {
      placement: chosen.placement,
      to: answers["to"] || undefined,
      verify: "verify" in answers,
    };
    await request(apiPaths.migrations.start(id), { method: "PUT", body });
    goTo(placeOfThing(`operation/${id}`), {
      text: `${name} is migrating.`,
      command: commandOf(answers),
      tone: "good",
    });
  };
  return (
    <Action
      id="migrate"
      label="Migrate"
      command={commandOf}
      method="PUT"
      path={apiPaths.migrations.start("id")}
      run={run}
      question={`Migrate ${name}`}
      done={`${name} is migrating.`}
    >
      {(answers: Answers) => {
        const { node, migration } = chosenBy(answers) ?? {};
        const others = shown().nodes.flatMap(([other, , , , health]) => (other !== node && health === "ok" ? other : []));
        return (
          <>
            <p>It keeps running while its disks and memory are copied, and then pauses briefly.</p>
            <Select
              label="Instance"
              name="placement"
              options={machines.map((each) => [each.placement, `${each.name} on ${each.node}`])}
            />
            {state.session!.tenant === null && (
              <Field label="To node" name="to" suggestions={others} hint="Empty: the best bidder." />
            )}
            <Check label="Compare checksums of the disks" name="verify" />
            {migration?.blocker != null && <Callout tone="warn" text={`It cannot migrate: ${migration.blocker}`} />}
          </>
        );
      }}
    </Action>
  );
}

export function ApplicationTools({ name, services }: Slots["application.tools"]) {
  const id = `application/${name}`;
  const owned = useOwner(`application/${name}`);
  const live = services.filter((service) => service.state !== "removing");
  if (live.length === 0) return null;
  const meant = ({ service }: Answers) => live.filter((each) => !service || nameInApplication(each) === service);
  const remove = async (answers: Answers): Promise<void> => {
    const consent = { confirmVolumes: answers["agreed"] };
    for (const service of listUsersFirst(meant(answers)))
      await request(withQuery(apiPaths.applications.remove(service), consent), { method: "DELETE" });
  };
  return (
    <>
      {owned !== null && <OwnerBadge of={owned} />}
      {live.every((service) => service.state === "empty") ? (
        <PlanLink to={{ view: "create", query: { again: name } }}>Edit and try again</PlanLink>
      ) : (
        <>
          <PlanLink to={{ view: "edit", id }}>New release</PlanLink>
          <PlanLink to={{ view: "edit", id, query: { as: "file" } }}>Edit</PlanLink>
        </>
      )}
      <Action
        label="Remove"
        command={({ service }) => aether`app remove ${name} --service ${service}`}
        method="DELETE"
        path={apiPaths.applications.remove(name)}
        run={remove}
        kind="danger"
        question={`Remove ${name}?`}
        follow={id}
        asked={(answers) => removalId(meant(answers).map(nameInApplication))}
      >
        {({ service }: Answers) => <Removal name={name} services={live} chosen={service} />}
      </Action>
    </>
  );
}

interface RemovalProps {
  readonly name: string;
  readonly services: Slots["application.tools"]["services"];
  readonly chosen: string | undefined;
}

function Removal({ name, services, chosen }: RemovalProps) {
  // As they were when the dialog opened. Else "Only X" would become the whole application once X is being removed.
  const [offered] = useState(services);
  const meant = offered.filter((each) => !chosen || nameInApplication(each) === chosen);
  const all = useWorld<ServiceList>(apiPaths.applications.list, []).value?.services ?? offered;
  return (
    <>
      <p>
        It is drained and stopped. Its routes and its history go; its volumes stay. The application's jobs go with its last
        service.
      </p>
      {offered.length > 1 && (
        <Select
          label="What"
          name="service"
          options={[
            ["", "The whole application"],
            ...offered.map(nameInApplication).map((each) => [each, `Only ${each}`] as const),
          ]}
        />
      )}
      <StakesOf commands={meant.map((each) => ({ type: "RemoveService", id: each.name }))} />
      {describeLeftUsers(all, meant).map((line) => (
        <Callout tone="warn" text={`${line}.`} />
      ))}
      <TypedName name={chosen || name} />
    </>
  );
}

export function ServiceTools({ service }: Slots["service.tools"]) {
  const { total, previous, state: phase } = service;
  if (phase === "removing") return null;
  return (
    <>
      <ScaleService service={service} total={total} />
      {previous !== null && phase !== "deploying" && <GoBack service={service} previous={previous} />}
    </>
  );
}

export function ScaleService({ service, total }: { readonly service: ServiceShown; readonly total: number }) {
  const { name: id, fullName: name = id } = service;
  const sizeOf = ({ count = String(total) }: Answers) => ({ total: Number(count), floor: Number(count), cause: "set by hand" });
  const scaling = (answers: Answers) => [{ type: "ScaleService", id, ...sizeOf(answers) }];
  const run = async (answers: Answers): Promise<void> => {
    const consent = await requireConsent(scaling(answers), answers);
    const body = { ...sizeOf(answers), ...consent, ...(answers["reason"] && { cause: answers["reason"] }) };
    await request(apiPaths.applications.scale(id), { method: "POST", body });
  };
  return (
    <Action
      id={`scale ${id}`}
      label="Scale"
      command={({ count, reason }) => aether`app scale ${name} --instances ${count} --reason ${reason}`}
      path={apiPaths.applications.scale(id)}
      run={run}
      question={`Scale ${name}`}
      follow={`application/${service.application}`}
      asked={({ count }) => scaleId(id, Number(count))}
    >
      {(answers: Answers) => (
        <>
          <Field
            label="Instances"
            name="count"
            type="number"
            min={0}
            max={500}
            value={total}
            required
            hint="Also the floor for scaling by itself. It holds until the blueprint's number changes."
          />
          <Field label="Reason, for the log" name="reason" />
          <StakesOf commands={scaling(answers)} />
        </>
      )}
    </Action>
  );
}

interface GoBackProps {
  readonly service: ServiceShown;
  readonly previous: number;
  readonly label?: string;
}

export function GoBack({ service, previous, label = "Go back" }: GoBackProps) {
  const { name: id, fullName: name = id } = service;
  const reverting = ({ to }: Answers) => [{ type: "RevertService", id, to: Number(to ?? previous) }];
  const run = async (answers: Answers): Promise<void> => {
    const consent = await requireConsent(reverting(answers), answers);
    await request(apiPaths.applications.revert(id), { method: "POST", body: { to: Number(answers["to"]), ...consent } });
  };
  return (
    <Action
      label={label}
      command={(answers) => aether`app rollback ${name} --to ${answers["to"]} --confirm-volume ${agreedNames(answers)}`}
      path={apiPaths.applications.revert(id)}
      run={run}
      question={`Return ${name} to an earlier release?`}
      done={({ to }) => `${name} returns to release ${to}.`}
    >
      {(answers: Answers) => (
        <>
          <p>It starts at full size, and gets all traffic at once.</p>
          <Field label="Release" name="to" type="number" min={1} value={previous} required />
          <StakesOf commands={reverting(answers)} />
        </>
      )}
    </Action>
  );
}
