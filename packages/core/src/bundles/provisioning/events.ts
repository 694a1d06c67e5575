/** What happens when a member makes a host a node over ssh. No event holds a password or a private key. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, matching, NodeName, text } from "../../kernel/fields.ts";
import { roleWord } from "../../metal/role/names.ts";

/** Neither begins with a hyphen, so ssh takes neither for an option. */
export const sshEndpoint = {
  address: matching(/^(?:[A-Za-z0-9][A-Za-z0-9.-]{0,252}|[0-9A-Fa-f]{0,4}:[0-9A-Fa-f:.]{1,44})$/, "a host name or an IP address"),
  port: between(1, 65_535),
};

export const provisioningTarget = {
  ...sshEndpoint,
  user: matching(/^[A-Za-z_][\w.-]{0,63}$/, "the name of a user"),
  role: matching(roleWord.pattern, roleWord.expected),
};

/** `fingerprint`: of the host key that the operator has confirmed. `member` logs in, and alone has the login. */
export const startFields = { ...provisioningTarget, fingerprint: text(64), member: NodeName };

/** In their order. In `report` the login has ended, and the node's own agent is waited for. */
export const phases = ["login", "send", "install", "join", "report"] as const;
export const Phase = Schema.Literals(phases);
export type Phase = typeof Phase.Type;

/** `interrupted`: its member has stopped, or has lost the others. */
export const Ending = Schema.Literals(["done", "failed", "cancelled", "interrupted"]);
export type Ending = typeof Ending.Type;

export const ProvisioningStarted = defineEvent({ type: "ProvisioningStarted", fields: startFields });
export const ProvisioningAdvanced = defineEvent({
  type: "ProvisioningAdvanced",
  fields: { phase: Phase, text: text(300), node: Schema.NullOr(NodeName) },
});
export const ProvisioningEnded = defineEvent({
  type: "ProvisioningEnded",
  fields: { ending: Ending, why: text(1_000), hint: text(500) },
});
export const ProvisioningForgotten = defineEvent({ type: "ProvisioningForgotten", fields: {} });

export const provisioningEvents = [ProvisioningStarted, ProvisioningAdvanced, ProvisioningEnded, ProvisioningForgotten];
export type ProvisioningEvent = EventOf<(typeof provisioningEvents)[number]>;
