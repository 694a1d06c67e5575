/** What happens to the SSH host key of a node. The id is the node's name. */
import * as Schema from "effect/Schema";
import { SshHostKey } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";

/** `installer`: it made the key. `agent`: the first key that the node reported. `operator`: a person accepted a change. */
export const TrustedKey = Schema.Struct({ key: SshHostKey, source: Schema.Literals(["installer", "agent", "operator"]) });
export type TrustedKey = typeof TrustedKey.Type;

export const HostKeyTrusted = defineEvent({ type: "HostKeyTrusted", fields: TrustedKey.fields });
/** The node reports another key than the trusted one, which stays. Null: it reports the trusted key again. */
export const HostKeyChanged = defineEvent({ type: "HostKeyChanged", fields: { offered: Schema.NullOr(SshHostKey) } });
/** The node has left the cluster. */
export const HostKeyForgotten = defineEvent({ type: "HostKeyForgotten", fields: {} });

export const hostKeyEvents = [HostKeyTrusted, HostKeyChanged, HostKeyForgotten];
export type HostKeyEvent = EventOf<(typeof hostKeyEvents)[number]>;
