/** What happens to nodes. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Address, MemberId, text } from "../../kernel/fields.ts";

export const reasonCharsMax = 512;
export const verdictCharsMax = 64;

const reason = text(reasonCharsMax);

/** The cluster waits for a node of this name, and has minted its member number. */
export const NodeExpected = defineEvent({ type: "NodeExpected", fields: { member: MemberId } });

/** The node has been given its number and listens at this address. */
export const NodeJoined = defineEvent({ type: "NodeJoined", fields: { member: MemberId, address: Address } });

/** Its disk has lost what member `old` had stored; it goes on as `member`, with an empty log. `why`: the verdict on the disk, such as "wiped". */
export const NodeMemberReplaced = defineEvent({
  type: "NodeMemberReplaced",
  fields: { old: MemberId, member: MemberId, address: Address, why: text(verdictCharsMax) },
});

/** It listens at another address than before; disk and number are the same. */
export const NodeMoved = defineEvent({ type: "NodeMoved", fields: { member: MemberId, address: Address } });

/** Its member is a voter: it is on duty. */
export const NodeAdmitted = defineEvent({ type: "NodeAdmitted", fields: { member: MemberId } });
export const NodeDrainStarted = defineEvent({ type: "NodeDrainStarted", fields: { reason } });
export const NodeDrained = defineEvent({ type: "NodeDrained", fields: {} });
export const NodeDrainCancelled = defineEvent({ type: "NodeDrainCancelled", fields: {} });
/** It is on its way out: hands over leadership, leaves the membership, ends. `forced`: without a finished drain. */
export const NodeShutdownStarted = defineEvent({
  type: "NodeShutdownStarted",
  fields: { forced: Schema.Boolean, reason },
});
/** Its number is out of the membership. */
export const NodeLeft = defineEvent({ type: "NodeLeft", fields: { member: MemberId } });
export const NodeForgotten = defineEvent({ type: "NodeForgotten", fields: {} });

/**
 * A quorum of its cluster was lost for good and this node's disk is what was left: it goes on as `member`, the only one, whatever its
 * duty was. Written by the recovery itself: no command makes it.
 */
export const NodeRecovered = defineEvent({
  type: "NodeRecovered",
  fields: { old: MemberId, member: MemberId, address: Address },
});

/** Silent for a while. Nothing is done to it because of that. */
export const NodeSuspected = defineEvent({ type: "NodeSuspected", fields: {} });
/** Silent for long. Lost contact never means failed. */
export const NodeLost = defineEvent({ type: "NodeLost", fields: {} });
export const NodeReturned = defineEvent({ type: "NodeReturned", fields: {} });

export const nodeEvents = [
  NodeExpected,
  NodeJoined,
  NodeMemberReplaced,
  NodeMoved,
  NodeAdmitted,
  NodeDrainStarted,
  NodeDrained,
  NodeDrainCancelled,
  NodeShutdownStarted,
  NodeLeft,
  NodeForgotten,
  NodeRecovered,
  NodeSuspected,
  NodeLost,
  NodeReturned,
];
export type NodeEvent = EventOf<(typeof nodeEvents)[number]>;
