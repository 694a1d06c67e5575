/** The verbs of backups and snapshots have the same arguments and flags for every subject. A subject adds its words, and flags of its own. */
import type { Argument, CommandSpec, Flag, Run } from "../../base/terminal/command.ts";
import { detach, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";
import type { Subject } from "./subject.ts";
import type { Verb } from "./verbs.ts";

/** `args` and `flags` come on top of the verb's. */
type Help = Pick<CommandSpec, "summary" | "about" | "examples"> & Partial<Pick<CommandSpec, "args" | "flags" | "outputs">>;

interface SubjectCommands {
  readonly noun: Subject["noun"];
  readonly argument: Argument;
  readonly help: Readonly<Record<Verb, Help>>;
  readonly load: () => Promise<{ readonly runVerb: (verb: Verb) => Run }>;
}

/** The flags that say how a command runs, and not what it does. */
export const generalFlags = ["yes", "detach", "timeout"];

export const following = [detach, timeout("how long to follow the job (default 24h); it goes on afterwards")];
export const recursive: Flag = { name: "recursive", short: "r", kind: "switch", about: "also what the folders hold" };

export const backupFlag = (noun: string): Flag =>
  text("backup", "ID", `one of \`aether ${noun} backup list\` (default: the newest)`);
export const snapshotArgument = (noun: string): Argument => ({
  name: "snapshot",
  about: `a name of \`aether ${noun} snapshot list\``,
});

export function defineBackupCommands({ noun, argument, help, load }: SubjectCommands): readonly CommandSpec[] {
  const define = (verb: Verb, words: string, flags: readonly Flag[], args: readonly Argument[] = [argument]): CommandSpec => ({
    path: [noun, ...words.split(" ")],
    outputs: tableAndJson,
    ...help[verb],
    args: [...args, ...(help[verb].args ?? [])],
    flags: [...flags.filter((flag) => !isGeneral(flag)), ...(help[verb].flags ?? []), ...flags.filter(isGeneral)],
    load: async () => ({ run: (await load()).runVerb(verb) }),
  });
  const backupAt = text("at", "TIME", "the newest backup up to this time: '2026-11-21 12:00', '2h ago'");
  const refresh: Flag = { name: "refresh", kind: "switch", about: "have a node read the repository" };
  const undo: Flag = { name: "undo", kind: "switch", about: "go back to the data that the last restore has replaced" };
  // An argument would hide a flag of its name.
  const notNamedName = argument.name === "name" ? { ...argument, name: noun } : argument;
  return [
    define("createBackup", "backup create", following),
    define("listBackups", "backup list", [refresh, timeout("how long to wait for a node (default 2m)")]),
    define("showBackup", "backup show", [
      backupFlag(noun),
      backupAt,
      timeout("how long to wait for a node (default 24h; 2m for its list of backups)"),
    ]),
    define("verify", "backup verify", following),
    define("createSnapshot", "snapshot create", [text("name", "NAME", "default: the time"), ...following], [notNamedName]),
    define("listSnapshots", "snapshot list", []),
    define("removeSnapshot", "snapshot remove", [yes, ...following], [argument, snapshotArgument(noun)]),
    define("restore", "restore", [
      backupFlag(noun),
      noun === "workload" ? backupAt : text("at", "TIME", "a database's second, or the newest backup up to it: '90s ago'"),
      text("snapshot", "NAME", "go back to this snapshot instead"),
      undo,
      yes,
      ...following,
    ]),
  ];
}

/** These end the list of flags. */
const isGeneral = ({ name }: Flag): boolean => generalFlags.includes(name);
