/** `aether lab list`. */
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { findLab, runningBmc, withBmc } from "./client.ts";
import { listBoxes } from "./lab-file.ts";
import { fetchMachines } from "./rows.ts";
import type { Port } from "./switch.ts";
import { withConnection } from "../../base/context/connection.ts";

export interface BoxShown {
  readonly box: string;
  readonly serial: string;
  readonly power: string;
  /** Unix milliseconds. */
  readonly poweredOn: number | null;
  readonly fault: string | null;
  readonly ports: readonly Port[];
  readonly machine: string | null;
  readonly phase: string | null;
  readonly node: string | null;
}

export const run: Run = async (call, shell) => {
  const { lab, files } = await findLab(call, shell);
  const boxes = listBoxes(lab);
  const isRunning = (await runningBmc(files)) !== null;
  if (!isRunning) shell.err("note: the lab does not run; start it: aether lab up\n");
  const systems = isRunning ? await withBmc(files, (bmc) => bmc.readAll(boxes)) : [];
  const rows = await withConnection(call, shell, ({ api }) => fetchMachines(api, boxes)).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    shell.err(`note: the cluster's side is unknown: ${error.message}\n`);
    return [];
  });
  const machines = boxes.map(({ name: box, serial }, at): BoxShown => {
    const { poweredOn = null, fault = null, ports = [] } = systems[at]?.Oem.Aether ?? {};
    const { name: machine = null, phase = null, node = null } = rows[at] ?? {};
    return { box, serial, power: systems[at]?.PowerState.toLowerCase() ?? "off", poweredOn, fault, ports, machine, phase, node };
  });
  if (call.output === "json") shell.out(`${JSON.stringify({ folder: files.folder, kvm: lab.hasKvm, machines })}\n`);
  else shell.out(renderTable(columns, machines, call.output === "wide", shell.columns));
  return exit.done;
};

const portText = ({ isUp, forwarded, dropped }: Port): string =>
  `${isUp ? "up" : "down"}, ${forwarded} forwarded, ${dropped} dropped`;

const columns: readonly Column<BoxShown>[] = [
  { title: "HOST", cell: ({ box }) => box },
  { title: "SERIAL", cell: ({ serial }) => serial, spare: 1 },
  { title: "POWER", cell: ({ power, fault }) => (fault === null ? power : `${power}: ${printable(fault)}`), long: "wrap" },
  { title: "MACHINE", cell: ({ machine }) => machine ?? "-" },
  { title: "PHASE", cell: ({ phase }) => phase ?? "-" },
  { title: "NODE", cell: ({ node }) => node ?? "-" },
  { title: "NICS AND THEIR FRAMES", cell: ({ ports }) => ports.map(portText).join("\n"), wide: true },
];
