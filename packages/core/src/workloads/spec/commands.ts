/** The commands that run inside an instance. Agents load this file, so it cannot derive them from the key table; a test compares the two. */
import type { SpecFault } from "./fault.ts";
import type { Template } from "./spec.ts";

export interface TemplateCommand {
  /** From the template to the words. */
  readonly path: SpecFault["path"];
  readonly words: readonly string[];
}

export function listCommands(template: Template): readonly TemplateCommand[] {
  const { command, container, init, health, readiness, roles = [], stop, peers } = template;
  const all = [
    { path: ["command"], words: command },
    { path: ["container", "args"], words: container?.args },
    { path: ["init", "command"], words: init?.command },
    { path: ["health", "command"], words: health?.command },
    { path: ["readiness", "command"], words: readiness?.command },
    ...roles.map((role, index) => ({ path: ["roles", index, "command"], words: role.command })),
    { path: ["stop", "before"], words: stop.before },
    { path: ["peers", "join"], words: peers?.join },
    { path: ["peers", "leave"], words: peers?.leave },
  ];
  return all.flatMap(({ path, words }) => (words === undefined ? [] : { path, words }));
}

/** The commands in which `${secrets:…}` is a reference. Without `commandSecrets` it is plain text. */
export const listCommandsWithSecrets = (template: Template): readonly TemplateCommand[] =>
  template.commandSecrets === true ? listCommands(template) : [];
