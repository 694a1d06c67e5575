import type { FenceShown, FenceLevelsShown } from "@aether/core/internal/fencing/fence/shapes";
import type { FenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import type { PowerStatus } from "@aether/core/internal/fencing/power/routes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Paint, Shell } from "../../base/terminal/shell.ts";
import { readFence, readFenceLevels, readPower, withNode } from "./api.ts";
import { levelsFacts } from "./text.ts";

/** `aether fence levels NODE [FILE]`. */
export const run: Run = async (call, shell) => withNode(call, shell, await levelsOperation(call, shell));

/** Reads the file of levels, if any, and returns the operation to run on a node. `aether machine bmc` uses it too. */
export async function levelsOperation(call: Invocation, shell: Shell): Promise<(api: Api, node: string) => Promise<void>> {
  const file = call.args["file"];
  if (file !== undefined && call.switched("default"))
    throw usage("give either FILE or --default", "see: aether fence levels --help");
  const levels = file === undefined ? null : await (await import("./levels-file.ts")).readFenceLevelsFile(file);
  return async (api, node) => {
    const declares = levels !== null || call.switched("default");
    if (declares) await clientOf(api).fences.setLevels(node, once({ body: { levels } }));
    const shown = await readFenceLevels(api, node);
    const status = await readPower(api, node).catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      shell.err(`note: the levels were not tested: ${error.message}\n`);
      return null;
    });
    const { readBy = null, readings = null } = status ?? {};
    printResult(call, shell, { ...shown, readBy, readings }, render(shown, status, shell.paint));
    const fence = await orNull(readFence(api, node));
    if (readings !== null && fence !== null) shell.err(warnOfWrongDevices(fence, readings));
    if (!declares) requireUsable(node, readings);
  };
}

/** Warns of a fence device that reads "off" while the node is reachable: it would falsely prove the node off as soon as that falls silent. */
export function warnOfWrongDevices(
  { node, contact }: FenceShown,
  readings: readonly { readonly power: string | null }[],
): string {
  const warning = (at: number) =>
    `warning: level ${at + 1} reads off, but ${node} responds: is it another machine's fence device?\n`;
  return readings.map(({ power }, at) => (power === "off" && contact === "reachable" ? warning(at) : "")).join("");
}

/** Fails unless every level passed its test. `readings` is null if the test could not be run. */
export function requireUsable(node: string, readings: readonly { readonly usable: boolean }[] | null): void {
  if (readings?.every(({ usable }) => usable) === true) return;
  throw new Failure(
    exit.failed,
    `not every level of ${node} has passed the test`,
    `fix the cause above, then: aether fence levels ${node}`,
  );
}

function render(shown: FenceLevelsShown, status: PowerStatus | null, paint: Paint): string {
  const { levels, devices, locked } = levelsFacts(shown);
  const lines = shown.levels.flatMap((level, at) => {
    const head = printable(`${at + 1}. ${level.type} ${formatTarget(level)}`.trimEnd());
    const reading = status?.readings[at];
    if (reading === undefined) return [head];
    const verdict = reading.usable
      ? paint("green", reading.power === null ? "usable" : `reads ${reading.power}`)
      : paint("red", reading.power === null ? "PROVES NOTHING" : `${status?.readBy} CANNOT READ IT`);
    return [head, `   ${verdict}: ${printable(reading.evidence)}`];
  });
  return [
    `levels of ${shown.node}: ${levels}`,
    lines.length === 0 ? "if it dies, its singletons wait for an operator's statement" : lines,
    devices === "" ? [] : paint("yellow", devices),
    locked === "" ? [] : `locked ${printable(locked)}`,
    shown.outdated ? `to declare them for this host: aether fence levels ${shown.node} FILE` : [],
  ]
    .flat()
    .join("\n");
}

function formatTarget(level: FenceLevel): string {
  if (level.type === "lease") return `by ${level.by}`;
  if (level.type === "redfish") return `${level.url} as ${level.user}`;
  if (level.type === "ipmi") return `${level.host} port ${level.port} as ${level.user}`;
  return level.type === "outlet" ? level.outlets.map(({ url }) => url).join(", ") : "";
}
