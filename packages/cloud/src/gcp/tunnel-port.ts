/** Opens the private network's UDP port between the machines, by a firewall rule of their network. */
import { createHash } from "node:crypto";
import type { Clock } from "../contract/clock.ts";
import { failedAs } from "../contract/failure.ts";
import { isWithin } from "../contract/preflight.ts";
import type { ApiClient } from "../http/api-client.ts";
import { jsonBody, jsonReader } from "../http/json.ts";
import type { CatalogApi } from "./catalog-api.ts";
import { fault } from "./failure.ts";
import { makeOperationWaiter } from "./operations.ts";
import type { GcpTimes } from "./owned.ts";
import { belowRegion, isFor, projectOf, toResourcePath } from "./preflight-network.ts";
import type { WantedMachine } from "./preflight-parts.ts";
import { lastPart, OperationShape, type Firewall } from "./shapes.ts";

export interface TunnelPortParts {
  readonly client: ApiClient;
  readonly catalog: CatalogApi;
  readonly project: string;
  readonly region: string;
  readonly clock: Clock;
  readonly times: GcpTimes;
}

const readOperation = jsonReader(OperationShape);

const op = "make a firewall rule";

export async function openTunnelPort(
  parts: TunnelPortParts,
  machine: WantedMachine,
  port: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const network = await findNetwork(parts, machine, signal);
  const tags = machine.firewalls;
  const name = `aether-udp-${port}-${createHash("sha256")
    .update([network, ...tags].join(" "))
    .digest("hex")
    .slice(0, 8)}`;
  const rules = await parts.catalog.firewalls(projectOf(network), signal);
  const own = rules.filter((rule) => toResourcePath(parts, rule.network) === network && isFor(rule, tags, []));
  if (own.some((rule) => rule.name === name || admitsMachines(rule, tags, port))) return [];
  // A rule without a target would open the port on every machine of the network, also on those that are not the cluster's.
  if (tags.length === 0) throw fault({ _tag: "Invalid", op, message: "the machines have no network tag that a rule could name" });
  const between = { sourceTags: tags, targetTags: tags };
  const allowed = [{ IPProtocol: "udp", ports: [String(port)] }];
  await insertRule(parts, projectOf(network), { name, network, direction: "INGRESS", allowed, ...between }, signal);
  return [`firewall rule ${name}`];
}

/** "projects/P/global/networks/N". In a Shared VPC that is another project. */
async function findNetwork(parts: TunnelPortParts, { networks }: WantedMachine, signal: AbortSignal): Promise<string> {
  const [given = "global/networks/default"] = networks;
  if (/(^|\/)networks\//.test(given)) return toResourcePath(parts, given);
  const subnet = await parts.catalog.subnet(toResourcePath(parts, belowRegion(given, parts.region)), signal);
  return toResourcePath(parts, subnet.network);
}

function admitsMachines(rule: Firewall, tags: readonly string[], port: number): boolean {
  const { direction = "INGRESS", disabled = false, allowed = [], sourceTags = [], sourceRanges = [] } = rule;
  // All subnets of the default network lie in the range of its rule default-allow-internal.
  const wholeRanges = lastPart(rule.network) === "default" ? ["0.0.0.0/0", "10.128.0.0/9"] : ["0.0.0.0/0"];
  const isFromMachines =
    sourceTags.some((tag) => tags.includes(tag)) || sourceRanges.some((range) => wholeRanges.includes(range));
  const hasPort = allowed.some(
    ({ IPProtocol: protocol = "", ports }) =>
      ["udp", "17", "all"].includes(protocol) && (ports === undefined || ports.some((range) => isWithin(range, port))),
  );
  return direction === "INGRESS" && !disabled && isFromMachines && hasPort;
}

async function insertRule({ client, clock, times }: TunnelPortParts, project: string, rule: object, signal: AbortSignal) {
  const base = `/compute/v1/projects/${project}/global`;
  const call = { op, idempotent: true, read: readOperation };
  const operation = (_zone: string, name: string) =>
    client.call({ ...call, method: "GET", path: `${base}/operations/${name}` }, signal);
  try {
    const begun = await client.call({ ...call, method: "POST", path: `${base}/firewalls`, body: jsonBody(rule) }, signal);
    await makeOperationWaiter({ operation }, clock, times).done(op, "", begun, signal);
  } catch (failure) {
    // The name is derived, so an earlier try, whose answer was lost, has made the rule.
    if (!failedAs(failure, "Conflict") || failure.error.kind !== "exists") throw failure;
  }
}
