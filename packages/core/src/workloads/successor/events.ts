/** The events of successors. Their thing is an instance, such as `db.0`. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, NodeName, text } from "../../kernel/fields.ts";
import { madeFields } from "../placement/events.ts";
import { ContainerImage } from "../spec/keys/stored-values.ts";
import { Digest, Name, VolumeStorage } from "../spec/spec.ts";

const optional = Schema.optionalKey;

/** What a node must have before it can start an instance. `secrets` are references, such as `db@3#password`, and never values. */
const Inputs = Schema.Struct({
  artifacts: Schema.Array(Digest),
  image: optional(ContainerImage),
  secrets: Schema.Array(Schema.String),
  /** Those that the node tries out, which its bid has not waited for. */
  needs: optional(Schema.Array(Schema.String)),
});

/** A volume as an instance wants it. It may not exist yet, or be smaller. */
const WantedVolume = Schema.Struct({
  id: text(200),
  sizeBytes: Index,
  storage: VolumeStorage,
  /** It is an application's, so another instance may create or enlarge it first. */
  hasSeveralUsers: optional(Schema.Literal(true)),
});
export type WantedVolume = typeof WantedVolume.Type;

/** Why the node cannot load the inputs, or null when it has them. */
export const LoadFault = Schema.NullOr(text(500));

/** The node can take the instance once the placement `replaces` has stopped, and holds the room. It replaces an earlier choice. */
export const SuccessorChosen = defineEvent({
  type: "SuccessorChosen",
  fields: {
    replaces: text(128),
    node: NodeName,
    incarnation: Index,
    revision: Index,
    reservation: madeFields.reservation,
    /** The volumes that the next placement creates or enlarges. Their room is held too. */
    growingVolumes: optional(Schema.Array(WantedVolume)),
    ports: madeFields.ports,
    tenant: optional(Name),
    /** Left out if there is nothing to load, or the node's agent is too old to load it. */
    inputs: optional(Inputs),
  },
});
/** `isFinal`, of level 9: no further attempt can succeed, as when the release cannot open the instance's data. */
export const SuccessorReported = defineEvent({
  type: "SuccessorReported",
  fields: { stamp: Stamp, fault: LoadFault, isFinal: optional(Schema.Literal(true)) },
});
/** The instance has its next placement, or this choice no longer holds. */
export const SuccessorReleased = defineEvent({ type: "SuccessorReleased", fields: {} });

export const successorEvents = [SuccessorChosen, SuccessorReported, SuccessorReleased];
export type SuccessorEvent = EventOf<(typeof successorEvents)[number]>;
