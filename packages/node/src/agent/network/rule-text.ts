/** What the router's rules and the host's share. Only addresses, numbers and digests get into the text of a rule. */
import { createHash } from "node:crypto";
import { isIP } from "node:net";
import type { Refusal } from "@aether/core/internal/network/protocol/report";
import { metadataAddresses } from "@aether/core/internal/workloads/spec/cloud-metadata";
import type { HostEnvironment, PlannedInstance, Transport } from "./ports.ts";

export const lastingRange = "240.0.0.0/5";

/** A reason is stored in the kernel as its place in this list, so new ones go to its end. */
export const refusalReasons: readonly Refusal["reason"][] = [
  "not-used",
  "port-not-declared",
  "no-internet",
  "blocked",
  "node-service",
];

/** Caller, callee, protocol, port and reason. The agent empties the set at each reading, and a full set only stops counting. */
export const refusedSet = (callerType: "ipv4_addr" | "mark"): string =>
  `set refused { type ${callerType} . ipv4_addr . inet_proto . inet_service . mark; flags dynamic, timeout; timeout 24h; size 4096; counter; }`;

/** For names of sets, chains and interfaces. An interface's name has at most 15 characters. */
export const digestOf = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 12);

export const elementsOf = (elements: readonly (string | number)[]): string => `{ ${[...new Set(elements)].join(", ")} }`;

/** nft refuses an empty list, so there is no rule without elements. */
export const ruleWith = (elements: readonly (string | number)[], rule: (list: string) => string): readonly string[] =>
  elements.length === 0 ? [] : [rule(elementsOf(elements))];

export const portText = ({ protocol, port }: { readonly protocol: Transport; readonly port: number }): string =>
  `${protocol} . ${port}`;

/** Other nodes report addresses, so whatever is no plain address or subnet of this version stays out of the rules. */
export const filterVersion = (version: 4 | 6, texts: readonly string[]): readonly string[] =>
  texts.filter((text) => isIP(/^([\d.:a-f]+)(?:\/\d{1,3})?$/i.exec(text)?.[1] ?? "") === version);

/** The addresses of the metadata service that the instance may call. */
export const listOpenMetadata = ({ cloudMetadata }: PlannedInstance, version: 4 | 6): readonly string[] =>
  cloudMetadata === true ? filterVersion(version, metadataAddresses) : [];

/** A reset tells a program at once that it is refused, and ends a connection that was open. */
export const rejectRules = ["meta l4proto tcp reject with tcp reset", "reject"];

export const renderChain = (name: string, rules: readonly string[]): string =>
  `  chain ${name} {\n    ${rules.join("\n    ")}\n  }`;

/** The ports of the node that everybody may reach: those that instances publish, and the host's own. */
export function listPublicPorts(
  instances: readonly PlannedInstance[],
  ofHost: HostEnvironment["publicPorts"],
): readonly string[] {
  const ports = instances.flatMap((instance) => instance.ports);
  const published = ports.flatMap(({ protocol, published: port }) => (port === undefined ? [] : { protocol, port }));
  return [...published, ...ofHost].map(portText);
}
