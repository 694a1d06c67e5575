/** `npm run nouns`: prints every noun of the registry with its commands, roles, events and feature levels, as Markdown. */
import type { CommandType } from "../packages/core/src/kernel/command.ts";
import type { EventType, Noun } from "../packages/core/src/kernel/noun.ts";
import { registry } from "../packages/core/src/registry.ts";

const code = (text: string): string => `\`${text}\``;

function rowOf({ type, fields = [] }: CommandType | EventType, cells: string): string {
  const names = fields.map(({ name, isOptional }) => code(isOptional ? `${name}?` : name));
  return `| ${code(type)} | ${cells} | ${names.join(", ") || "–"} |`;
}

function backupFolderOf(backup: Noun["backup"], facts: Noun["facts"]): string {
  if (backup !== undefined) return code(`${backup.folder}/`);
  return facts === undefined ? "no" : code(`observed/${facts.folder}/`);
}

const sectionOf = ({ name, backup, facts, indexes = {}, due, commands, events }: Noun): string => `## ${name}
In backups: ${backupFolderOf(backup, facts)}.
Indexes: ${Object.keys(indexes).map(code).join(", ") || "none"}.
Due times: ${due === undefined ? "no" : "yes"}.

| command | roles | fields |
|---|---|---|
${commands.map((command) => rowOf(command, command.roles.join(", "))).join("\n")}

| event | version | feature level | fields |
|---|---:|---:|---|
${events.map((event) => rowOf(event, `${event.v} | ${event.level}`)).join("\n")}
`;

process.stdout.write(`# Nouns

Every command also has \`type\`, \`id\` and \`ifVersion?\`; every event has \`type\`, \`v\` and \`id\`. A field with \`?\` is optional.

${registry.nouns.map(sectionOf).join("\n")}`);
