/** What a lab machine wrote to its console during its last trial of a system. A trial that hangs early leaves nothing else behind. */
import { createReadStream, statSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { entryNames } from "@aether/node/internal/host/boot/esp";
import type { Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readMachine } from "../machine/api.ts";
import { findLab } from "./client.ts";
import { consoleLines } from "./console-lines.ts";
import { listBoxes } from "./lab-file.ts";

const bytesMax = 4 << 20;
const linesMax = 200;

/** Null unless the node is a machine of this computer's lab, and its firmware has met a trial. */
export async function readTrialConsole(api: Api, node: string, call: Invocation, shell: Shell): Promise<string | null> {
  const found = await orNull(findLab(call, shell));
  const machine = found && (await orNull(readMachine(api, node)));
  const box = found && listBoxes(found.lab).find(({ serial }) => serial === machine?.identity.serial);
  if (!box) return null;
  const file = join(found.files.folder, box.name, "console.log");
  const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  return size === 0 ? null : cutTrial(await text(createReadStream(file, { start: Math.max(0, size - bytesMax) })));
}

/** OVMF names each boot entry that it loads, starts or fails to load, in lines that begin with "BdsDxe:". */
export function cutTrial(log: string): string | null {
  const lines = consoleLines(log).split("\n");
  const isFirmware = (line: string): boolean => line.includes("BdsDxe:");
  const start = lines.findLastIndex((line) => isFirmware(line) && line.includes(`"${entryNames.trial}"`));
  if (start < 0) return null;
  const end = lines.findIndex((line, at) => at > start && isFirmware(line));
  return lines
    .slice(start, end < 0 ? undefined : end)
    .slice(-linesMax)
    .join("\n");
}
