/** Opens the private network's UDP port in a firewall of the servers. */
import * as Schema from "effect/Schema";
import { isWithin, type PreflightMachine } from "../contract/preflight.ts";
import type { ApiClient } from "../http/api-client.ts";
import { jsonBody, jsonReader } from "../http/json.ts";
import type { ActionWaiter } from "./actions.ts";
import { ActionShape } from "./shapes.ts";

const Addresses = Schema.optional(Schema.Array(Schema.String));
const Text = Schema.optional(Schema.NullOr(Schema.String));

/** All fields of a rule, since a firewall's rules can only be replaced as a whole. */
const RuleShape = Schema.Struct({
  direction: Schema.String,
  protocol: Schema.String,
  port: Text,
  description: Text,
  source_ips: Addresses,
  destination_ips: Addresses,
});
type Rule = typeof RuleShape.Type;

const readFirewall = jsonReader(Schema.Struct({ firewall: Schema.Struct({ rules: Schema.Array(RuleShape) }) }));
const readActions = jsonReader(Schema.Struct({ actions: Schema.Array(ActionShape) }));

/** A rule cannot name other servers, and their addresses change. WireGuard answers nobody without a key. */
const everywhere = ["0.0.0.0/0", "::/0"];

export async function openTunnelPort(
  { client, actions }: { readonly client: ApiClient; readonly actions: ActionWaiter },
  { firewalls = [], networks = [] }: PreflightMachine,
  port: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const [first] = firewalls;
  // Hetzner's firewalls do not filter its private networks.
  if (first === undefined || networks.length > 0) return [];
  const readRules = async (id: string): Promise<readonly Rule[]> => {
    const call = { op: `read firewall ${id}`, method: "GET", path: `/firewalls/${id}`, idempotent: true } as const;
    return (await client.call({ ...call, read: readFirewall }, signal)).firewall.rules;
  };
  const [own = [], ...others] = await Promise.all(firewalls.map(readRules));
  const missing = findMissingRules([...own, ...others.flat()], port);
  if (missing.length === 0) return [];
  const op = `set the rules of firewall ${first}`;
  const body = jsonBody({ rules: [...own.map(withoutNullPort), ...missing] });
  const path = `/firewalls/${first}/actions/set_rules`;
  const answer = await client.call({ op, method: "POST", path, body, idempotent: true, read: readActions }, signal);
  await Promise.all(answer.actions.map((action) => actions.done(op, action, signal)));
  return [`firewall ${first}`];
}

/** The rules of all firewalls add up. Outgoing traffic is free until one rule speaks of it. */
function findMissingRules(rules: readonly Rule[], port: number): readonly Rule[] {
  const passes = (direction: string, side: "source_ips" | "destination_ips"): boolean =>
    rules.some(
      (rule) =>
        rule.direction === direction &&
        rule.protocol === "udp" &&
        (rule.port === "any" || isWithin(rule.port ?? "", port)) &&
        rule[side]?.includes("0.0.0.0/0") === true,
    );
  const tunnels = { protocol: "udp", port: String(port), description: "Aether's private network" };
  const isOutClosed = rules.some(({ direction }) => direction === "out") && !passes("out", "destination_ips");
  return [
    ...(passes("in", "source_ips") ? [] : [{ ...tunnels, direction: "in", source_ips: everywhere }]),
    ...(isOutClosed ? [{ ...tunnels, direction: "out", destination_ips: everywhere }] : []),
  ];
}

/** The vendor shows a null port for ICMP, and takes none. */
const withoutNullPort = ({ port, ...rule }: Rule): Rule => (port == null ? rule : { ...rule, port });
