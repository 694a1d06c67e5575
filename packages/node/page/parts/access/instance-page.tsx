/** What the terminal, the files and the screen of a workload share: the heading, the choice of the instance, and the links to them. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { adjust, href } from "../../data/navigation.ts";
import { isPast, may, state } from "../../data/state.ts";
import { useWorld } from "../../data/use-read.ts";
import type { Hit } from "../../text/search.ts";
import { Command, Empty, Heading, Loaded, ThingLink } from "../basics.tsx";
import { instanceName } from "@aether/core/internal/workloads/names/words";

const titles = { terminal: "Terminal", files: "Files", screen: "Screen" };
type Way = keyof typeof titles;

/** It needs no quorum, unlike other changes. */
const mayEnter = (workload: string): boolean => !isPast() && may(apiPaths.access.exec(workload));

const waysInto = ({ spec }: WorkloadShown): Way[] =>
  spec.template.vm?.display === true ? ["screen", "terminal", "files"] : ["terminal", "files"];

/** For the search. A hit does not say whether a machine has a screen. */
export const accessActions = (way: Way, { kind, state: now, detail = "" }: Hit): readonly string[] =>
  kind === "Workload" && (now === "running" || now === "degraded") && (way !== "screen" || detail.startsWith("vm"))
    ? [titles[way]]
    : [];

interface LinkProps {
  readonly way: Way;
  readonly workload: WorkloadShown;
  /** Default: the first that runs. */
  readonly instance?: InstanceShown | undefined;
}

export function AccessLink({ way, workload, instance }: LinkProps) {
  const runs = (instance === undefined ? workload.instances : [instance]).some((one) => one.state === "running");
  const hasVolumesAtRest = way === "files" && workload.volumes.length > 0 && workload.kind !== "vm";
  if (!mayEnter(workload.name) || !waysInto(workload).includes(way) || !(runs || hasVolumesAtRest)) return null;
  const to = href({ view: way, id: workload.name, query: instance === undefined ? {} : { instance: instance.name } });
  return (
    <a class="button" href={to} aria-current={state.place.view === way ? "page" : undefined}>
      {titles[way]}
    </a>
  );
}

interface PageProps {
  readonly way: Way;
  readonly id: string;
  /** The command that does the same, for an instance's name. */
  readonly command: (instance: string) => string;
  readonly children: (instance: InstanceShown) => ComponentChildren;
  /** For an instance that does not run. Default: the page stays as it was, or says that none runs. */
  readonly atRest?: (workload: WorkloadShown, instance: string) => ComponentChildren;
}

export function InstancePage({ way, id, command, children, atRest }: PageProps) {
  const read = useWorld<WorkloadShown>(apiPaths.workloads.get(id), ["workload", "placement"]);
  const running = read.value?.instances.filter((one) => one.state === "running") ?? [];
  // The choice stays when instances come and go: an open shell must not change to another instance, or vanish with its last output.
  const last = useRef<InstanceShown | undefined>(undefined);
  const name = state.place.query["instance"] ?? last.current?.name ?? running[0]?.name ?? `${id}.0`;
  const found = running.find((one) => one.name === name);
  last.current =
    found ?? (last.current?.name === name && atRest === undefined ? { ...last.current, state: "unknown" } : undefined);
  const chosen = last.current;
  const names = [...new Set([name, ...running.map((one) => one.name)])].toSorted();
  return (
    <>
      <Heading title={`${titles[way]} of ${name}`} status={<ThingLink thing={`workload/${id}`}>Back to {id}</ThingLink>}>
        {names.length > 1 && (
          <select
            aria-label="Instance"
            value={name}
            onChange={({ currentTarget }) => adjust({ query: { instance: currentTarget.value } })}
          >
            {names.map((each) => (
              <option key={each}>{each}</option>
            ))}
          </select>
        )}
        {read.value &&
          waysInto(read.value).map((other) => <AccessLink key={other} way={other} workload={read.value!} instance={chosen} />)}
      </Heading>
      {mayEnter(id) ? (
        <Loaded read={read}>
          {(workload) => (
            <>
              {chosen === undefined ? (atRest?.(workload, name) ?? <Empty>{name} is not running.</Empty>) : children(chosen)}
              <p class="next">
                <span class="quiet">The same on the command line:</span> <Command text={command(instanceName(workload, name))} />
              </p>
            </>
          )}
        </Loaded>
      ) : (
        <Empty>{isPast() ? "An instance cannot be entered in the past." : "Only an operator may enter an instance."}</Empty>
      )}
    </>
  );
}
