/** `aether version --check FILE`: does this bundle fit the cluster? */
import { compareVersions } from "@aether/core/internal/cluster/upgrade/versions";
import { connect } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { Bundles } from "./bundles.ts";
import { membersToUpgrade, misfits } from "./plan.ts";
import { awayIn, awaitMembers } from "./await-members.ts";

/** Ends with 0 when it fits, and with 4 when it does not. */
export async function checkBundle(file: string, call: Invocation, shell: Shell): Promise<number> {
  const connection = await connect(call, shell);
  const progress = follow(shell);
  const report = (text: string): void => progress.inform(text);
  try {
    const view = await awaitMembers(connection, shell.home, report);
    const [bundle] = await new Bundles(connection, shell.env, report).named(file, view.members);
    if (bundle === undefined) throw new Error("a name gives a bundle, or fails");
    progress.end();
    const { release } = bundle;
    const { id, node, platform, levels } = release;
    const reasons = misfits(view, [release], true);
    const members = membersToUpgrade(view, id);
    const isOlder = members.some(({ version = "" }) => compareVersions(version, id) > 0);
    const wayBack = isOlder ? " as a way back, with --back" : "";
    const how = members.length === 0 ? ", which runs it already" : wayBack;
    const unasked = awayIn(view);
    const lines = [
      `aether ${id} for ${platform}${node === "" ? "" : `, node ${node}`}, feature levels ${levels.oldest} to ${levels.newest}`,
      reasons.length === 0 ? `it fits ${view.name}${how}` : `it does not fit ${view.name}:`,
      ...reasons.flatMap(({ message, hint }) => [`  ${message}`, `  hint: ${hint}`]),
      ...unasked.map((name) => `${name} does not answer and was not checked`),
    ];
    const value = { cluster: view.name, featureLevel: view.featureLevel, release, fits: reasons.length === 0, reasons, unasked };
    printResult(call, shell, value, lines.join("\n"));
    return value.fits ? exit.done : exit.rejected;
  } finally {
    progress.end();
    connection.close();
  }
}
