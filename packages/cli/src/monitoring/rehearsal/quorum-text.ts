/** What would stop if the members were gone. */
import type { QuorumDrill } from "@aether/core/internal/fencing/fence/drill";
import { counted } from "../../base/terminal/counted.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

const columns: readonly Column<QuorumDrill["stops"][number]>[] = [
  { title: "WOULD STOP", cell: ({ kind, name }) => `${kind} ${name}` },
  { title: "NODE", cell: ({ node }) => node },
  { title: "WHY", cell: ({ why }) => why },
  { title: "TO KEEP IT GOING", cell: ({ next }) => next },
];

const some = (names: readonly string[]): string => (names.length > 5 ? [...names.slice(0, 5), "…"] : names).join(", ");

export function formatQuorumLoss({ stops, schedules, needSecrets, goesOn }: QuorumDrill): string {
  return [
    stops.length === 0 ? "without members nothing would stop" : renderTable(columns, stops, true, Infinity),
    `${counted(goesOn.instances, "instance")} and ${counted(goesOn.entrances, "entrance")} would go on`,
    ...(schedules.length === 0 ? [] : [`no scheduled run would begin of: ${some(schedules)}`]),
    ...(needSecrets.length === 0
      ? []
      : [
          `secrets are kept off the disk, so after a reboot these would wait for a member (unless stay = true): ${some(needSecrets)}`,
        ]),
  ].join("\n");
}
