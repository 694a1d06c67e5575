/**
 * The list of nodes, which is also the map for keyboards and screen readers, and one node. A row is the tuple [name, pool, zone, rack,
 * health].
 */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { formatClosingEntrance } from "@aether/core/internal/maintenance/drain-plan/steps";
import type { NodeAnswer } from "@aether/core/internal/maintenance/nodes/node";
import type { NodeLoad } from "@aether/core/internal/monitoring/telemetry/routes";
import type { NodeInstances } from "@aether/core/internal/scheduling/workload/routes";
import { useMemo } from "preact/hooks";
import { setFilter } from "../data/navigation.ts";
import { isPast, shown, state } from "../data/state.ts";
import { useRead, useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, Field } from "../parts/action.tsx";
import { Check } from "../parts/form.tsx";
import { Bar, Callout, Card, Choice, Empty, Facts, Heading, Loaded, Status, ThingLink } from "../parts/basics.tsx";
import { Charts } from "../parts/charts.tsx";
import { DrainAct } from "../parts/drain.tsx";
import { Timeline } from "../parts/events.tsx";
import { groupings, groupOf, roleOf } from "../parts/fleet-map.tsx";
import { Instances, resourcesText } from "../parts/instances.tsx";
import { Slot } from "../parts/slot.tsx";
import { Filters, matching, Search, Table } from "../parts/table.tsx";
import { FindingsAbout } from "../parts/verdict.tsx";
import { WhyCard } from "../parts/why.tsx";
import { aether } from "../text/command.ts";
import type { Hit } from "../text/search.ts";
import { worstFirst } from "../text/tones.ts";
import { counted, cut, numberText, sentenceCase } from "../text/words.ts";
import { DrainWarnings } from "../parts/drain-warnings.tsx";

export const view: View = { List: Nodes, One: Node, search };

function search(): readonly Hit[] {
  return state.live!.nodes.map(([name, pool, zone, rack, health]) => ({
    kind: "Node",
    name,
    to: { view: "nodes", id: name },
    state: health,
    detail: [pool, zone, rack].filter(Boolean).join(", "),
    actions: health === "draining" || health === "drained" ? ["Put back on duty"] : ["Drain"],
  }));
}

const orders = ["health", "CPU", "memory"];

function Nodes() {
  const { nodes } = shown();
  const { query } = state.place;
  const { value } = useRead<{ readonly nodes: readonly NodeLoad[] }>(isPast() ? null : apiPaths.telemetry.loads, {
    maxAgeMs: 10_000,
  });
  const loads = useMemo(() => new Map(value?.nodes.map((load) => [load.name, load])), [value]);
  const order = orders.find((each) => each === query["order"]) ?? "health";
  const rows = useMemo(() => {
    const health = query["health"];
    const asked = groupings.filter((by) => by in query);
    const chosen = nodes.filter(
      (node) => (health === undefined || node[4] === health) && asked.every((by) => query[by] === groupOf(node, by)),
    );
    const found = matching(chosen, (node) => [...node, roleOf(node[0])]);
    if (order === "health") return worstFirst(found, (node) => node[4]);
    const used = found.map((node) => ({ node, percent: loads.get(node[0])?.[order === "CPU" ? "cpu" : "memory"] ?? -1 }));
    return used.sort((a, b) => b.percent - a.percent).map(({ node }) => node);
  }, [nodes, query, loads]);
  return (
    <>
      <Heading
        title="Nodes"
        status={<span class="quiet" role="status">{`${numberText(rows.length)} of ${numberText(nodes.length)}`}</span>}
      >
        <Filters keys={[...groupings, "health"]} />
        {!isPast() && <Choice label="Order by" options={orders} value={order} onChoose={(next) => setFilter("order", next)} />}
        <Search label="Filter nodes" />
        <Slot name="nodes.tools" of={{}} />
      </Heading>
      <div class="card">
        <Table
          label="Nodes, the worst first"
          rows={rows}
          keyOf={([name]) => name}
          columns={{
            Node: ([name]) => <ThingLink thing={`node/${name}`} />,
            Health: (node) => <Status of={node[4]} />,
            CPU: ([name]) => percentOf(loads.get(name)?.cpu),
            Memory: ([name]) => percentOf(loads.get(name)?.memory),
            Runs: ([name]) => runsOf(loads.get(name)),
            Role: ([name]) => roleOf(name),
            Pool: (node) => node[1],
            Zone: (node) => node[2],
            Rack: (node) => node[3],
          }}
        />
      </div>
    </>
  );
}

const percentOf = (percent: number | null | undefined) =>
  percent != null && (
    <span class="status">
      <Bar part={percent / 100} tone={percent >= 90 ? "warn" : "busy"} /> {Math.round(percent)}%
    </span>
  );

/** One text, since a table of these is drawn four times a second while a large fleet changes. */
function runsOf(load: NodeLoad | undefined): string {
  if (load === undefined || load.instances === 0) return load === undefined ? "" : "nothing";
  const { instances, workloads, otherWorkloads } = load;
  return `${counted(instances, "instance")}: ${workloads.join(", ")}${otherWorkloads > 0 ? ` and ${otherWorkloads} more` : ""}`;
}

function Node({ id }: { readonly id: string }) {
  const read = useWorld<NodeAnswer>(apiPaths.nodes.get(id), ["node", "agent", "pool", "placement"]);
  const health = shown().nodes.find(([name]) => name === id)?.[4];
  // All these nouns use the node's name as their id. `instance` is its machine at a cloud.
  const things = ["node", "agent", "fence", "power", "instance", "entrance"].map((noun) => `${noun}/${id}`);
  return (
    <>
      <Heading title={id} status={health && <Status of={health} />}>
        {read.value && <Slot name="node.tools" of={{ node: read.value }} />}
        {read.value && <Duty node={read.value} />}
      </Heading>
      {read.value && <DrainAct node={read.value} />}
      <FindingsAbout things={things} />
      <WhyCard thing={`node/${id}`} />
      {read.value?.agent && <Fence node={id} />}
      <Loaded read={read}>
        {({ address, duty, contact, reason, agent, roles }) => (
          <div class="card">
            <Facts
              of={{
                Role: [roleOf(id), ...(roles.length > 1 ? ["agent"] : [])].join(", "),
                Duty: dutyWord(duty).replace("-", " "),
                Contact: contact,
                Reason: reason,
                Address: address,
                Pool: agent?.pool,
                Class: agent?.class,
                Version: agent?.version,
                Labels: Object.entries(agent?.labels ?? {})
                  .map((pair) => pair.join("="))
                  .join(" "),
              }}
            />
          </div>
        )}
      </Loaded>
      {read.value?.agent && <Charts node={id} />}
      {read.value && <Slot name="node.cards" of={{ node: read.value }} />}
      <div class={read.value?.agent && "columns"}>
        {read.value?.agent && <Work node={id} />}
        <Timeline things={[...things, `alert/*:${id}`]} />
      </div>
    </>
  );
}

function Duty({ node: { name, duty, left, member } }: { readonly node: NodeAnswer }) {
  if (left) return null;
  if (duty === "draining" || duty === "decommissioned")
    return (
      <Action
        label="Put back on duty"
        command={aether`node undrain ${name}`}
        path={apiPaths.nodes.undrain(name)}
        done={`${name} goes back on duty.`}
      />
    );
  return duty !== "on-duty" ? null : (
    <Action
      label="Drain"
      command={({ reason, keeps }) => aether`node drain ${name} --reason ${reason} --keep-volumes?${keeps !== undefined}`}
      path={apiPaths.nodes.drain(name)}
      body={({ reason, keeps }) => ({ reason, ...(keeps !== undefined && { keepVolumes: true }) })}
      question={`Drain ${name}?`}
      kind="danger"
      follow={`node/${name}`}
      asked="drain"
    >
      {({ keeps }) => (
        <>
          <p>
            Its instances move to other nodes with their volumes, or stop, and it gets no new ones.
            {member > 0 && " As a member, it no longer leads."}
          </p>
          <ClosingEntrance node={name} />
          <DrainWarnings key={keeps ?? "off"} nodes={[name]} keepsVolumes={keeps !== undefined} />
          <Check label="Leave the volumes here, and stop their instances until it is back on duty" name="keeps" />
          <Field label="Reason, for the log" name="reason" />
        </>
      )}
    </Action>
  );
}

function ClosingEntrance({ node }: { readonly node: string }) {
  const { value } = useWorld<{ readonly entrances: readonly EntranceShown[] }>(apiPaths.entrances.list, ["entrance"]);
  const serving = value?.entrances.filter((entrance) => entrance.state === "serving").map((entrance) => entrance.node) ?? [];
  if (!serving.includes(node)) return null;
  const others = serving.filter((other) => other !== node);
  const rest = others.length === 0 ? "No other entrance serves." : `Visitors must use ${cut(others.join(", "), 60)}.`;
  return <Callout tone="warn" text={`${sentenceCase(formatClosingEntrance(node))}. ${rest}`} />;
}

function Fence({ node }: { readonly node: string }) {
  const { value } = useWorld<FenceShown>(apiPaths.fences.get(node), ["fence", "agent"]);
  if (value === undefined || ["none", "closed", "cancelled"].includes(value.state)) return null;
  const text = value.status.startsWith(value.state) ? value.status : `${value.state}: ${value.status}`;
  return (
    <section aria-label="Fence">
      <Callout tone={value.state === "proven" ? "idle" : "warn"} text={`Its fence is ${text}`}>
        {value.next?.command === aether`node power ${node} on` && (
          <Action
            label="Switch on"
            command={value.next.command}
            path={apiPaths.power.set(node)}
            body={() => ({ action: "on" })}
            question={`Switch ${node} on?`}
            done={`${node} is being switched on.`}
          />
        )}
      </Callout>
    </section>
  );
}

function Work({ node }: { readonly node: string }) {
  const read = useWorld<typeof NodeInstances.Type>(apiPaths.workloads.onNode(node), ["placement", "agent"]);
  const reserved = read.value?.instances.length ? `${resourcesText(read.value.reserved)} reserved` : "";
  return (
    <Card title="Workloads" tools={<span class="quiet">{reserved}</span>}>
      <Loaded read={read}>
        {({ instances }) => <Instances rows={instances} onNode empty={<Empty>Nothing runs on this node.</Empty>} />}
      </Loaded>
    </Card>
  );
}
