/** Instances of workloads, and the auction that placed one. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { AuctionEvent } from "@aether/core/internal/workloads/auction/events";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import type { Resources } from "@aether/core/internal/workloads/spec/spec";
import type { ComponentChildren } from "preact";
import { href } from "../data/navigation.ts";
import { may } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import { counted, sizeText } from "../text/words.ts";
import { Address } from "./applications.tsx";
import { Bar, Card, Empty, Loaded, Status, ThingLink, Time } from "./basics.tsx";
import { Table } from "./table.tsx";
import { describeLimits, type Sized } from "@aether/core/internal/workloads/spec/limits";

export const resourcesText = ({ cpuMillis, memoryBytes }: typeof Resources.Type): string =>
  `${cpuMillis / 1_000} CPU, ${sizeText(memoryBytes)}`;

export const needsText = (template: Sized): string =>
  [resourcesText(template.resources), ...describeLimits(template, sizeText)].join(", ");

/** A tenant's people have no page of a node. */
export const NodeLink = ({ name }: { readonly name: string }) =>
  may(apiPaths.nodes.get(name)) ? <ThingLink thing={`node/${name}`} /> : <>{name}</>;

interface InstancesProps {
  readonly rows: readonly InstanceShown[];
  readonly empty: ComponentChildren;
  readonly onNode?: boolean;
  /** The placement whose output and auction are shown. */
  readonly chosen?: string | undefined;
  readonly tools?: (instance: InstanceShown) => ComponentChildren;
}

export const Instances = ({ rows, empty, onNode = false, chosen, tools }: InstancesProps) => (
  <Table
    label="Instances"
    pageRows={onNode ? 50 : 10}
    rows={rows}
    empty={empty}
    keyOf={({ placement }) => placement}
    columns={{
      Instance: ({ name, workload, placement }) => (
        <a href={href({ view: "workloads", id: workload, query: { instance: placement } })} aria-current={placement === chosen}>
          {name}
        </a>
      ),
      State: ({ state, health }) => <Status of={state === "running" && health === "unhealthy" ? health : state} />,
      Role: ({ roles }) => roles?.join(", "),
      Node: ({ node }) => !onNode && <NodeLink name={node} />,
      Address: ({ address }) => address && <Address of={address} />,
      Restarts: ({ restarts }) => restarts > 0 && restarts,
      Since: ({ since }) => <Time at={since} />,
      Message: ({ message }) => message,
      Actions: (instance) => tools && <div class="tools">{tools(instance)}</div>,
    }}
  />
);

type Decided = Exclude<AuctionEvent, { type: "AuctionClosed" }>;

export function Auction({ id }: { readonly id: string }) {
  const read = useRead<{ readonly at: number; readonly events: readonly [Decided] }>(apiPaths.log.auction(id));
  return (
    <Card title={`Auction ${id}`} tools={read.value && <Time at={read.value.at} />}>
      <Loaded read={read}>
        {({ events: [auction] }) => {
          const bids = auction.type === "AuctionWon" ? auction.bids : [];
          const [best, second] = bids;
          const isBySpread = second !== undefined && best?.[2] !== second[2];
          return (
            <>
              <Table
                label="Bids, in rank"
                rows={bids}
                empty={<Empty>No node bid.</Empty>}
                columns={{
                  Node: (bid) => [<ThingLink thing={`node/${bid[0]}`} />, bid === best && <span class="count">won</span>],
                  "Bid, of 1,000": (bid) => (
                    <span class="status bid">
                      <Bar part={bid[1] / 1_000} tone={bid === best ? "busy" : "idle"} /> {bid[1]}
                    </span>
                  ),
                  "Instances there": ([, , siblings]) => siblings > 0 && siblings,
                  "Lost to load": ([, score, , , , , term]) => term !== undefined && term[0] > score && term[0] - score,
                  Load: ([, , , , , , term]) => typeof term?.[1] === "number" && `${term[1]} %`,
                  Pressure: ([, , , , , , term]) => typeof term?.[2] === "number" && `${term[2]} %`,
                  "Thermal margin": ([, , , margin]) => margin !== null && `${margin} °C`,
                }}
              />
              <p class="more">
                Asked {counted(auction.asked, "node")} for {resourcesText(auction.resources)}.{" "}
                {isBySpread && "Spreading the instances counts before the bid. "}
                {auction.others.length > 0 &&
                  `Not among the bids: ${auction.others.map(({ reason, nodes }) => `${reason} (${counted(nodes, "node")})`).join(", ")}.`}
              </p>
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}
