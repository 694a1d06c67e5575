/** The values of `${ports:…}`, `${volumes:…}`, `${instance:…}` and `${services:…}`, as the instance sees them. */
import { isIPv6 } from "node:net";
import { referencedService } from "@aether/core/internal/workloads/spec/bindings";
import {
  fillInCommand,
  fillInText,
  parseReference,
  resolves,
  type Reference,
} from "@aether/core/internal/workloads/spec/references";
import { homeOf, volumePathOf } from "./account.ts";
import type { Task } from "./runtime.ts";
import { atOwnAddress } from "./own-interface.ts";

/** Fills in the references. Use it for the commands of the spec, never for one that an operator types. */
export const fillCommand = (task: Task, command: readonly string[]): readonly string[] =>
  task.template.references
    ? command.map((word) => fillInCommand(word, (inner, rest) => resolveReference(task, inner, rest)))
    : command;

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
      if (reference.name === "folder") return homeOf(task);
      // A container or machine cannot listen on the node's address.
      return isProcess ? hostBefore(atOwnAddress(task).host, rest) : "0.0.0.0";
    case "services":
      return serviceValue(task, reference, rest);
  }
}

/** An IPv6 address needs brackets before a port. */
const hostBefore = (host: string, rest: string): string => (isIPv6(host) && /^:[\d$]/.test(rest) ? `[${host}]` : host);

function serviceValue(task: Task, { name, part, port: portName }: Reference & { kind: "services" }, rest: string): string {
  const address = task.serviceAddresses?.[referencedService(task.template, name) ?? name];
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
