/** An application's services and jobs, each above those that it uses. */
import type { JobShown } from "@aether/core/internal/delivery/application/shapes";
import type { ComponentChildren } from "preact";
import { href } from "../../data/navigation.ts";
import { layOut, type Application, type Cell } from "../../text/applications.ts";
import { toneOf } from "../../text/tones.ts";
import { stateToRank } from "../applications.tsx";
import { Card, Mark } from "../basics.tsx";
import { Refusals } from "./refusals.tsx";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";
import { shownServiceState } from "@aether/core/internal/monitoring/finding/shown-state";

/** No service has a capital letter in its name. */
const visitors = "Visitors";
/** In CSS pixels. */
const boxHeight = 48;
const rowHeight = 80;
const boxWidthMin = 100;

const jobRank = ({ outcome, state }: JobShown): string => (outcome === "failed" ? "failed" : state);

export function Graph({ application: { name: application, services } }: { readonly application: Application }) {
  const jobs = services[0]?.jobs ?? [];
  const routed = services.filter(({ routes }) => routes.length > 0).map(({ name }) => name);
  const uses = new Map([
    ...(routed.length > 0 ? [[visitors, routed] as const] : []),
    ...[...services, ...jobs].map((one) => [one.name, one.uses ?? []] as const),
  ]);
  const { rows, lines } = layOut(uses);
  const height = (rows.length - 1) * rowHeight + boxHeight;
  const widest = Math.max(...rows.flat().map(({ isGap, width }) => (isGap ? 1 : 1 / width)));
  const used = new Set(lines.map(([, to]) => to));
  const content = (name: string): ComponentChildren => {
    const service = services.find((one) => one.name === name);
    const job = jobs.find((one) => one.name === name);
    const told = uses.get(name)?.length ? <span class="unseen">, uses {uses.get(name)!.join(", ")}</span> : null;
    if (service === undefined && job === undefined)
      return (
        <p class="outside">
          <b>{name}</b> <span>{name === visitors ? "by the entrances" : "outside"}</span>
          {told}
        </p>
      );
    const workload = job?.name ?? service!.sides[0]?.workload;
    const tone = toneOf(job === undefined ? stateToRank({ state: shownServiceState(service!) }) : jobRank(job));
    return (
      <a
        class={tone}
        href={
          workload === undefined ? href({ view: "deployments", query: { q: name } }) : href({ view: "workloads", id: workload })
        }
      >
        <b>
          <Mark tone={tone} /> {nameInApplication(job ?? service!)}
        </b>{" "}
        <span>{job === undefined ? `${service!.ready} of ${service!.total} ready` : `job, ${job.state}`}</span>
        {told}
      </a>
    );
  };
  return (
    <Card title="Who uses whom">
      <div class="graph">
        <div style={{ height: `${height}px`, minWidth: `${Math.floor(widest * boxWidthMin)}px` }}>
          <svg viewBox={`0 0 100 ${height}`} preserveAspectRatio="none" aria-hidden="true">
            <path d={lines.map(([from, to]) => pathOf(from, to)).join("")} />
          </svg>
          <ul>
            {rows
              .flat()
              .filter(({ isGap }) => !isGap)
              .map((cell) => (
                <li
                  key={cell.name}
                  class={used.has(cell) ? "used" : undefined}
                  style={{ top: `${cell.row * rowHeight}px`, left: `${100 * cell.x}%`, width: `${100 * cell.width}%` }}
                >
                  {content(cell.name)}
                </li>
              ))}
          </ul>
        </div>
      </div>
      <Refusals key={application} application={application} />
    </Card>
  );
}

/** From the bottom of a cell to the top of another, and on through it if that is a gap. */
function pathOf(from: Cell, to: Cell): string {
  const x0 = 100 * from.x;
  const y0 = from.row * rowHeight + boxHeight;
  const x1 = 100 * to.x;
  const y1 = to.row * rowHeight;
  return `M${x0} ${y0}C${x0} ${y0 + 18} ${x1} ${y1 - 24} ${x1} ${y1 - 5}v${to.isGap ? boxHeight + 5 : 0}`;
}
