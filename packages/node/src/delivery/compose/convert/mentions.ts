/** Where the services of a project name each other. */
import { child, entriesOf, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import type { Conversion } from "./conversion.ts";

/** The texts in which a service may name others: its variables, its command, and the single files that it is given. */
export function readMentions({ computer, project }: Conversion, service: Node): string {
  const configs = itemsOf(child(service, "configs")).map((one) =>
    child(child(project.root, "configs"), textAt(one, "source") ?? ""),
  );
  const binds = itemsOf(child(service, "volumes")).filter((one) => textAt(one, "type") === "bind");
  const paths = [...configs.map((one) => textAt(one, "file")), ...binds.map((one) => textAt(one, "source"))];
  return [
    ...[...entriesOf(child(service, "environment"))].map(([name, value]) => `${name}=${scalarText(value) ?? ""}`),
    ...["entrypoint", "command"].map((key) => textsOf(child(service, key)).join(" ")),
    ...configs.map((one) => textAt(one, "content")),
    ...paths.map((path) => path && computer.readText(path)),
  ]
    .filter((text) => typeof text === "string")
    .join("\n");
}

/** `db:5432` and `http://web`. In `postgres:1234@db` the number is a password. */
export function mentionedPorts(name: string, text: string): readonly number[] {
  const host = RegExp.escape(name);
  const address = new RegExp(`(?<![\\w.-])${host}:(\\d{2,5})(?![\\w@.-])|http://${host}(?![\\w.:-])`, "g");
  const ports = Array.from(text.matchAll(address), ([, port = 80]) => Number(port));
  return ports.filter((port) => port <= 65_535);
}

/** Whether the text has the name where a host stands. */
export const mentionsHost = (name: string, text: string): boolean =>
  mentionedPorts(name, text).length > 0 ||
  new RegExp(`(?://|@|(?:HOST|HOSTNAME|SERVER|ADDR|ADDRESS)S?=)${RegExp.escape(name)}(?![\\w.:@-])`, "i").test(text);
