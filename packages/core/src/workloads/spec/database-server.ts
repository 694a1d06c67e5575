/** Which templates may run a database. Agents load this file, so it imports nothing of Effect. */
import type { Template } from "./spec.ts";

/** The word of a process's command that is a database's server. A script may start any of the host's versions, so it tells nothing. */
export const findServerProgram = ({ command }: Template): string | undefined =>
  command.find((word, at) => /(?:^|\/)(?:postgres|mariadbd|mysqld)$/.test(word) && (at === 0 || word.includes("/bin/")));

export function mayOpenDatabase(template: Template): boolean {
  if (template.volumes.length === 0) return false;
  return template.kind === "process" ? findServerProgram(template) !== undefined : template.kind === "container";
}
