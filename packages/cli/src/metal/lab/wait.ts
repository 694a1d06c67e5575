/** `aether lab wait`. */
import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import { waitOutOutage } from "../../fencing/fence/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import type { SystemResource } from "./bmc.ts";
import { findLab, withBmc } from "./client.ts";
import { listBoxes } from "./lab-file.ts";
import { fetchMachines } from "./rows.ts";
import { withConnection } from "../../base/context/connection.ts";

/** `next` is set if the machine makes no progress until somebody runs that command. */
interface BoxStatus {
  readonly text: string;
  readonly isActive?: boolean;
  readonly next?: string;
}

/** How long every unfinished machine must have needed an operator before the wait fails: the cluster may yet act on a recent command. */
const stuckMs = 10_000;

export const run: Run = async (call, shell) => {
  const { lab, files } = await findLab(call, shell);
  const boxes = listBoxes(lab);
  const progress = follow(shell);
  const waiting = { what: "all machines are active", withinMs: call.duration("timeout") ?? 600_000, everyMs: 1_000 };
  let before = [] as readonly string[];
  let changed = performance.now();
  const rows = await withConnection(call, shell, ({ api }) =>
    withBmc(files, (bmc) =>
      waitFor({ ...waiting, hint: "see what a machine says: aether lab console HOST" }, async () => {
        const [systems, found] = await Promise.all([bmc.readAll(boxes), fetchMachines(api, boxes).catch(waitOutOutage)]);
        if ("waiting" in found) {
          if (!before.includes(found.waiting)) progress.printLine(found.waiting);
          before = [found.waiting];
          return found;
        }
        const statuses = systems.map((system, at) => boxStatus(system, found[at]));
        const fresh = statuses.filter(({ text }) => !before.includes(text));
        for (const { text } of fresh) progress.printLine(text);
        before = statuses.map(({ text }) => text);
        changed = fresh.length > 0 ? performance.now() : changed;
        const open = statuses.filter(({ isActive }) => isActive !== true);
        if (open[0] === undefined) return { ready: found };
        if (open.every(({ next }) => next !== undefined) && performance.now() - changed > stuckMs)
          throw new Failure(exit.notReady, open.map(({ text }) => text).join("\n  "), open[0].next ?? "");
        return { waiting: open[0].text, advanced: fresh.length > 0 };
      }),
    ),
  );
  const machines = rows.map((row, at) => ({ box: boxes[at]?.name, name: row?.name, phase: row?.phase, node: row?.node }));
  printResult(
    call,
    shell,
    { machines },
    `${counted(machines.length, "machine")} active: ${machines.map(({ node }) => node).join(", ")}`,
  );
  return exit.done;
};

function boxStatus({ Id: box, PowerState, Oem }: SystemResource, row: MachineShown | undefined): BoxStatus {
  const { fault } = Oem.Aether;
  if (PowerState === "Off")
    return { text: `${box} is off${fault === null ? "" : `: ${printable(fault)}`}`, next: `aether lab power ${box} on` };
  if (row === undefined) return { text: `${box} boots the image` };
  const { phase, link, power, held, waits, progress } = row;
  // A fenced machine can be off before its node is seen as lost, so `link` alone is not enough.
  if (phase === "active" && link === "reachable" && power !== "off") return { text: `${box} is active`, isActive: true };
  if (phase === "active") return { text: `${box} ${link === "installer" ? "runs the image" : "waits for its agent"}` };
  if (held && waits !== null)
    return { text: printable(`${box} is ${phase}, and waits for ${waits.for}`), next: printable(waits.next) };
  return { text: `${box} is ${phase}${phase === "installing" && progress !== null ? `: ${printable(progress.step)}` : ""}` };
}
