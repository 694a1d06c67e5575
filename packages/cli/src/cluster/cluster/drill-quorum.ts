/** `aether cluster drill quorum`. */
import type { QuorumDrill } from "@aether/core/internal/fencing/fence/drill";
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

const columns: readonly Column<QuorumDrill["stops"][number]>[] = [
  { title: "WOULD STOP", cell: ({ kind, name }) => `${kind} ${name}` },
  { title: "NODE", cell: ({ node }) => node },
  { title: "WHY", cell: ({ why }) => why },
  { title: "TO KEEP IT GOING", cell: ({ next }) => next },
];

export const run: Run = (call, shell) => {
  if (call.arg("what") !== "quorum") throw usage("the only drill of a cluster is quorum", "try: aether cluster drill quorum");
  return withConnection(call, shell, async ({ api }) => {
    const drill = await clientOf(api).fences.drill();
    printResult(call, shell, drill, renderDrill(drill));
    return exit.done;
  });
};

const some = (names: readonly string[]): string => (names.length > 5 ? [...names.slice(0, 5), "…"] : names).join(", ");

function renderDrill({ stops, schedules, needSecrets, goesOn }: QuorumDrill): string {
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
