/** The values of `${ports:…}`, `${volumes:…}`, `${instance:…}`, `${peers:…}` and `${services:…}`, as the instance sees them. */
import { isIPv6 } from "node:net";
import { referencedService } from "@aether/core/internal/workloads/spec/bindings";
import {
  fillInCommand,
  fillInText,
  parseReference,
  resolves,
  type PeerList,
  type Reference,
} from "@aether/core/internal/workloads/spec/references";
import { homeOf, volumePathOf } from "./account.ts";
import type { Inputs, PeerIdentity, Task } from "./runtime.ts";
import { atOwnAddress } from "./own-interface.ts";

/** Fills in references and secrets. Use it for the commands of the spec, never for one that an operator types. */
export function fillCommand(task: Task, command: readonly string[], { secrets }: Pick<Inputs, "secrets">): readonly string[] {
  if (task.template.commandSecrets !== true) return command.map((word) => fillWord(task, word));
  if (secrets === undefined) throw new Error("the secrets of the command have not been read");
  return command.map((word) => secrets.fill(fillText(task, word)));
}

/** For a text that can hold no secret. */
export const fillWord = (task: Task, word: string): string =>
  task.template.references ? fillInCommand(word, (inner, rest) => resolveReference(task, inner, rest)) : word;

/** Fills in the references, but leaves `${secrets:…}` and escapes for `withSecrets`. */
export const fillText = (task: Task, text: string): string =>
  task.template.references ? fillInText(text, (inner, rest) => resolveReference(task, inner, rest)) : text;

function resolveReference(task: Task, inner: string, rest: string): string {
  const { template } = task;
  const reference = resolves(template, inner) ? parseReference(inner) : null;
  if (reference === null) throw new Error(`\${${inner}} names nothing that the workload has`);
  const isProcess = template.kind === "process";
  const named = ({ name }: { readonly name: string }): boolean => name === reference.name;
  switch (reference.kind) {
    case "ports":
      return String(template.ports.find(named)?.to ?? atOwnAddress(task).ports[reference.name]);
    case "volumes":
      return isProcess ? volumePathOf(task, reference.name) : (template.volumes.find(named)?.path ?? "");
    case "instance":
      return instanceValue(task, reference, rest);
    case "peers":
      return formatPeers(groupOf(task).peers, reference.list);
    case "services":
      return serviceValue(task, reference, rest);
  }
}

function instanceValue(task: Task, reference: Reference & { kind: "instance" }, rest: string): string {
  switch (reference.name) {
    case "folder":
      return homeOf(task);
    case "host":
      // A container or machine cannot listen on the node's address.
      return task.template.kind === "process" ? hostBefore(atOwnAddress(task).host, rest) : "0.0.0.0";
    case "name":
      return task.group?.self.name ?? `${task.scope ?? task.workload}-${task.slot}`;
    case "number":
      return task.group?.self.number ?? task.slot;
    case "address":
      return groupOf(task).self.address;
    case "founder":
      return groupOf(task).isFounder ? reference.ifFounder : reference.otherwise;
  }
}

function groupOf({ group }: Task): NonNullable<Task["group"]> {
  if (group === undefined) throw new Error("the instance has not been admitted to its group yet");
  return group;
}

function formatPeers(peers: readonly PeerIdentity[], { item, separator, only }: PeerList): string {
  const listed = only === undefined ? peers : peers.filter(({ number }) => Number(number) === only);
  if (only !== undefined && listed.length === 0)
    throw new Error(`there is no peer ${only}; the numbers of instances begin with 0`);
  return listed
    .map((peer) => item.replaceAll(/<(name|number|address)>/g, (_text, field: keyof PeerIdentity) => peer[field]))
    .join(separator);
}

/** An IPv6 address needs brackets before a port. */
const hostBefore = (host: string, rest: string): string => (isIPv6(host) && /^:[\d$]/.test(rest) ? `[${host}]` : host);

function serviceValue(task: Task, reference: Reference & { kind: "services" }, rest: string): string {
  const { name } = reference;
  const id = referencedService(task.template, name) ?? name;
  if (reference.part === "peers") {
    const peers = task.servicePeers?.[id];
    if (peers === undefined) throw new Error(`the service ${name} lists no peers; give it the section [peers]`);
    return formatPeers(peers, reference.list);
  }
  const { part, port: portName } = reference;
  const address = task.serviceAddresses?.[id];
  if (address === undefined) throw new Error(`the service ${name} has no address; see: aether service list`);
  const { host, ports } = address;
  if (part === "host") return hostBefore(host, rest);
  const port = ports.find((each) => portName === undefined || each.name === portName)?.port;
  if (port === undefined)
    throw new Error(
      `the service ${name} has no port${portName === undefined ? "" : ` ${portName}`}; see: aether service show ${name}`,
    );
  return part === "port" ? String(port) : `${hostBefore(host, `:${port}`)}:${port}`;
}
