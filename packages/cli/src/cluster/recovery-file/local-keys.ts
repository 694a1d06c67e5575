/** A rebuild and a drill make a cluster file from a backup. Other people write backups, so that file must take nothing from this computer. */
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** These keys of a host run a command and read a file. */
const localKeys = new Set(["power_command", "bundle"]);
/** The recovery file has their values, so they are not missed. */
const replacedKeys = new Set(["cluster_secret", "remote_token"]);

/** Leaves out those keys, and each key that names a variable, with a warning. */
export function withoutLocalKeys<Sections extends object>(sections: Sections, shell: Pick<Shell, "err">): Sections {
  const text = JSON.stringify(sections, (key, value: unknown) => {
    if (replacedKeys.has(key)) return undefined;
    const namesVariable = [value].flat().some((item) => typeof item === "string" && item.includes("${env:"));
    if (!namesVariable && !localKeys.has(key)) return value;
    shell.err(`warning: the backup's ${printable(key)} is left out, because it would read or run something on this computer\n`);
    return undefined;
  });
  return JSON.parse(text) as Sections;
}
