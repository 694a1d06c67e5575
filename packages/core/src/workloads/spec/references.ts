/**
 * `${ports:…}`, `${volumes:…}`, `${instance:…}`, `${peers:…}` and `${services:…}`: what the node fills in at each start. They count
 * only in a template with `references`. In any other, such text is plain.
 */
import { seenName, writtenName } from "./bindings.ts";
import type { Template } from "./spec.ts";

const namedForm = String.raw`(?:services:[a-z][a-z0-9-]{0,39}/|(?:ports?|volumes?|services?|instance):)[A-Za-z][\w.-]{0,100}`;
const choiceForm = String.raw`instance:founder\?[^{}$:]{0,100}:[^{}$]{0,100}`;
const listForm = String.raw`(?:services:[\w/-]{1,100}\.)?peers(?:\.\d{1,2})?:(?=[^{}$]{0,200}<(?:name|number|address)>)[^{}$]{1,300}`;

/** What stands between the braces. A shell's `${ports:-80}` and `${services:0:3}` have no such form. */
export const referenceForm = `(?:${namedForm}|${choiceForm}|${listForm})`;

/** How a list of peers is written: each as `item`, with `<name>`, `<number>` and `<address>` filled in. */
export interface PeerList {
  readonly item: string;
  readonly separator: string;
  /** The list has only the peer with this number. */
  readonly only?: number;
}

const instanceNames = ["host", "folder", "name", "number", "address"] as const;

export type Reference =
  | { readonly kind: "ports" | "volumes"; readonly name: string }
  | { readonly kind: "instance"; readonly name: (typeof instanceNames)[number] }
  | { readonly kind: "instance"; readonly name: "founder"; readonly ifFounder: string; readonly otherwise: string }
  | { readonly kind: "peers"; readonly name: "own"; readonly list: PeerList }
  | { readonly kind: "services"; readonly name: string; readonly part: "peers"; readonly list: PeerList }
  | { readonly kind: "services"; readonly name: string; readonly part: "address" | "host" | "port"; readonly port?: string };

export function parseReference(inner: string): Reference | null {
  const [kind, name = ""] = inner.split(":");
  if (kind === "ports" || kind === "volumes") return { kind, name };
  if (kind === "instance") return parseInstanceReference(inner.slice("instance:".length));
  const [, listed, only, item, separator = ","] =
    /^(?:services:([^.]+)\.)?peers(?:\.(\d+))?:(.+?)(?:\|([^|]*))?$/s.exec(inner) ?? [];
  if (item !== undefined) {
    const list = { item, separator, ...(only !== undefined && { only: Number(only) }) };
    return listed === undefined ? { kind: "peers", name: "own", list } : { kind: "services", name: listed, part: "peers", list };
  }
  const [, service, part, port] = /^services:([^.]+)(?:\.(host|port)|\.ports\.([a-z][a-z0-9-]*))?$/.exec(inner) ?? [];
  if (service === undefined) return null;
  if (port !== undefined) return { kind: "services", name: service, part: "port", port };
  return { kind: "services", name: service, part: part === "host" || part === "port" ? part : "address" };
}

function parseInstanceReference(text: string): Reference | null {
  const [, ifFounder, otherwise = ""] = /^founder\?([^:]*):(.*)$/s.exec(text) ?? [];
  if (ifFounder !== undefined) return { kind: "instance", name: "founder", ifFounder, otherwise };
  const name = instanceNames.find((each) => each === text);
  return name === undefined ? null : { kind: "instance", name };
}

/** The names that a reference of each kind may have. */
export function namesIn(template: Template): Record<Reference["kind"], readonly string[]> {
  const { kind, ports, volumes, peers, uses = [], hostAliases = {} } = template;
  const used = uses.flatMap((id) => [writtenName(template, "uses", id), seenName(template, id)]);
  return {
    ports: ports.map(({ name }) => name),
    volumes: volumes.map(({ name }) => name),
    // In a reference, a dot ends the service's name.
    services: [...new Set([...used, ...Object.keys(hostAliases).filter((alias) => !alias.includes("."))])],
    instance: ["host", ...(kind === "process" ? ["folder"] : []), "name", "number", ...(peers ? ["address", "founder"] : [])],
    peers: peers ? ["own"] : [],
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
