/**
 * `${ports:…}`, `${volumes:…}`, `${instance:…}` and `${services:…}`: what the node fills in at each start. They count only in a
 * template with `references`, because earlier releases passed such text on as it was.
 */
import { seenName, writtenName } from "./bindings.ts";
import type { Template } from "./spec.ts";

/** What stands between the braces. A shell's `${ports:-80}` and `${services:0:3}` have no such form. */
export const referenceForm = String.raw`(?:services:[a-z][a-z0-9-]{0,39}/|(?:ports?|volumes?|services?|instance):)[A-Za-z][\w.-]{0,100}`;

export type Reference =
  | { readonly kind: "ports" | "volumes"; readonly name: string }
  | { readonly kind: "instance"; readonly name: "host" | "folder" }
  | { readonly kind: "services"; readonly name: string; readonly part: "address" | "host" | "port"; readonly port?: string };

export function parseReference(inner: string): Reference | null {
  const [kind, name = ""] = inner.split(":");
  if (kind === "ports" || kind === "volumes") return { kind, name };
  if (kind === "instance") return name === "host" || name === "folder" ? { kind, name } : null;
  const [, service, part, port] = /^services:([^.]+)(?:\.(host|port)|\.ports\.([a-z][a-z0-9-]*))?$/.exec(inner) ?? [];
  if (service === undefined) return null;
  if (port !== undefined) return { kind: "services", name: service, part: "port", port };
  return { kind: "services", name: service, part: part === "host" || part === "port" ? part : "address" };
}

/** The names that a reference of each kind may have. */
export function namesIn(template: Template): Record<Reference["kind"], readonly string[]> {
  const { kind, ports, volumes, uses = [], hostAliases = {} } = template;
  const used = uses.flatMap((id) => [writtenName(template, "uses", id), seenName(template, id)]);
  return {
    ports: ports.map(({ name }) => name),
    volumes: volumes.map(({ name }) => name),
    // In a reference, a dot ends the service's name.
    services: [...new Set([...used, ...Object.keys(hostAliases).filter((alias) => !alias.includes("."))])],
    instance: kind === "process" ? ["host", "folder"] : ["host"],
  };
}

export function resolves(template: Template, inner: string): boolean {
  const reference = parseReference(inner);
  return reference !== null && namesIn(template)[reference.kind].includes(reference.name);
}

/** `rest` is the text after the reference. */
export type ValueOf = (inner: string, rest: string) => string;

const inCommand = new RegExp(String.raw`(\$?)\$\{(${referenceForm})\}`, "g");
const inText = new RegExp(String.raw`\$\$\{|\$\{(${referenceForm})\}`, "g");

/** In a command only what has the form of a reference is escaped, so that a script stays as it was written. */
export const escapeInCommand = (word: string): string => word.replaceAll(inCommand, (piece) => `$${piece}`);

export const fillInCommand = (word: string, valueOf: ValueOf): string =>
  word.replaceAll(inCommand, (piece, escape: string, inner: string, at: number) =>
    escape === "" ? valueOf(inner, word.slice(at + piece.length)) : piece.slice(1),
  );

/** For a text that may hold secrets. They are filled in afterwards, so each plain `${` stays escaped. */
export const fillInText = (text: string, valueOf: ValueOf): string =>
  text.replaceAll(inText, (piece, inner: string | undefined, at: number) =>
    inner === undefined ? piece : valueOf(inner, text.slice(at + piece.length)).replaceAll("${", () => "$${"),
  );
