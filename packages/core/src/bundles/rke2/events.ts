import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { listOf, matching, NodeName, text } from "../../kernel/fields.ts";
import { Labels } from "../../kernel/labels.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { RoleName } from "../../metal/role/fields.ts";
import { rke2Modes, rke2ServerUrl } from "../components/rke2.ts";

/** Which nodes form an RKE2 cluster: those with one of the roles and all of the labels. */
export const Rke2Selection = Schema.Struct({
  serverRole: RoleName,
  agentRoles: listOf(RoleName, 16),
  labels: Labels,
  /** A fixed registration address, such as a load balancer's. Without it nodes register at a server's own address. */
  url: Schema.optionalKey(matching(rke2ServerUrl.pattern, rke2ServerUrl.expected)),
});
export type Rke2Selection = typeof Rke2Selection.Type;

/** A host is known by its agent's key: another host may take over its name. */
export const Rke2Host = Schema.Struct({ node: NodeName, key: text(128) });
export type Rke2Host = typeof Rke2Host.Type;

export const Rke2ClusterSet = defineEvent({ type: "Rke2ClusterSet", fields: { selection: Rke2Selection } });
export const Rke2FirstServerChosen = defineEvent({ type: "Rke2FirstServerChosen", fields: { first: Rke2Host } });
export const Rke2ClusterRemoved = defineEvent({ type: "Rke2ClusterRemoved", fields: {} });

export const rke2ClusterEvents = [Rke2ClusterSet, Rke2FirstServerChosen, Rke2ClusterRemoved];
export type Rke2ClusterEvent = EventOf<(typeof rke2ClusterEvents)[number]>;

export const Rke2Node = Schema.Struct({
  cluster: Name,
  mode: Schema.Literals(rke2Modes),
  server: Schema.NullOr(text(300)),
  /** Its agent's key. */
  key: text(128),
  /** The URL at which others can register. Null for an agent, and for a server that is not installed yet. */
  serves: Schema.NullOr(text(300)),
});
export type Rke2Node = typeof Rke2Node.Type;

export const Rke2NodeAdmitted = defineEvent({ type: "Rke2NodeAdmitted", fields: { node: Rke2Node } });
export const Rke2NodeDismissed = defineEvent({ type: "Rke2NodeDismissed", fields: {} });

export const rke2NodeEvents = [Rke2NodeAdmitted, Rke2NodeDismissed];
export type Rke2NodeEvent = EventOf<(typeof rke2NodeEvents)[number]>;
