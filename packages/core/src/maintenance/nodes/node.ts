/** A node as the API shows it: the member and the agent of one name. */
import * as Schema from "effect/Schema";
import { Profile } from "../../kernel/labels.ts";
import { whyDiskIsFull } from "../../cluster/agent/full-disk.ts";
import { agents, reportedIn, agentLifecycle, type AgentRow } from "../../cluster/agent/state.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { contacts, duties } from "../../cluster/member/transitions.ts";
import { DeletedMachine } from "../../cluster/member/deleted-machine.ts";
import { ListedFindings } from "../../kernel/finding-shapes.ts";

const statusFields = {
  address: Schema.NullOr(Schema.String),
  duty: Schema.Literals(duties),
  contact: Schema.Literals(contacts),
  left: Schema.Boolean,
  reason: Schema.String,
};

const AgentAnswer = named(
  "Agent",
  Schema.Struct({
    ...statusFields,
    ...Profile.fields,
    /** The deadline of its drain. What still runs then is stopped. */
    deadline: Schema.optionalKey(Count),
    /** What its drain waits for besides its instances. Lists leave it out. */
    drainWaits: Schema.optionalKey(Schema.String),
    /** Present while the disk of its data folder is full: what it lacks. It gets no new work then. */
    diskFull: Schema.optionalKey(Schema.String),
    revoked: Schema.Boolean,
    /** The cluster's provider has made its host. */
    managed: Schema.Boolean,
    /** It changes nothing on its host, and gets no work. */
    observeOnly: Schema.optionalKey(Schema.Literal(true)),
    /** False while it is only expected. */
    joined: Schema.Boolean,
    /** The id of the token that it joined with. */
    token: Schema.NullOr(Schema.String),
    /** From its newest receipt; null before the first. */
    version: Schema.NullOr(Schema.String),
    release: Schema.optionalKey(Schema.Struct({ id: Schema.String, platform: Schema.String })),
    level: Schema.NullOr(Count),
    /** The generation of the cluster in which it has reported all that it runs; null until it has. */
    generation: Schema.NullOr(Count),
    running: Schema.NullOr(Count),
    /** Things that run on it and are not in its view. */
    strays: Schema.Array(Schema.String),
    /** Things that need a higher feature level than its `level`. */
    refused: Schema.Array(Schema.String),
  }),
);

/** With both roles, the outer fields are the member's. `member` is 0 for a node that is only an agent. */
export const NodeAnswer = named(
  "Node",
  Schema.Struct({
    name: Schema.String,
    roles: Schema.Array(Schema.Literals(["member", "agent"])),
    member: Count,
    ...statusFields,
    /** The member numbers that it had before its disk was lost or replaced, oldest first. */
    retired: Schema.Array(Schema.Struct({ member: Count, why: Schema.String })),
    version: Count,
    index: Count,
    at: Count,
    agent: Schema.optionalKey(AgentAnswer),
    /** The public IP address of its cloud machine. */
    publicHost: Schema.optionalKey(Schema.String),
    /** `zone`, `size` and `spot` of its cloud machine, and the labels of its `[[pools]]` entry. Those in `agent.labels` go first. */
    machineLabels: Schema.optionalKey(Profile.fields.labels),
    deletedMachine: Schema.optionalKey(DeletedMachine),
    /** Only in lists. */
    findings: Schema.optionalKey(ListedFindings),
  }),
);
export type NodeAnswer = typeof NodeAnswer.Type;

export function showNode(world: Pick<World, "get">, name: string): NodeAnswer | undefined {
  const member = world.get(members, name);
  const agent = world.get(agents, name);
  if (member !== undefined) {
    const node: NodeAnswer = { ...member.row, roles: ["member"], version: member.version, index: member.index, at: member.at };
    if (agent === undefined || agent.row.left) return node;
    // "decommissioned" means drained. A node with both roles is shown so only when its agent no longer drains.
    const duty = node.duty === "decommissioned" && isStillDraining(agent.row) ? "draining" : node.duty;
    return { ...node, roles: ["member", "agent"], duty, agent: showAgent(agent.row) };
  }
  if (agent === undefined) return undefined;
  const { version, index, at, row } = agent;
  const { address, duty, contact, left, reason } = row;
  return {
    name,
    roles: ["agent"],
    member: 0,
    address,
    duty,
    contact,
    left,
    reason,
    retired: [],
    version,
    index,
    at,
    agent: showAgent(row),
  };
}

/** Whether the agent keeps its drained member shown as draining. A silent agent that last ran nothing does not. */
const isStillDraining = (row: AgentRow): boolean =>
  agentLifecycle(row) === "active" &&
  row.duty !== "decommissioned" &&
  (row.contact === "reachable" || (row.report?.state.running ?? 0) > 0);

function showAgent({
  address,
  duty,
  contact,
  left,
  reason,
  profile,
  revoked,
  managed,
  key,
  token,
  report,
  deadline,
  observeOnly,
}: AgentRow): typeof AgentAnswer.Type {
  const { version = null, level = null, running = null, strays = [], refused = [], release } = report?.state ?? {};
  const reported = { version, level, generation: reportedIn({ report }) || null, running, strays, refused };
  const diskFull = whyDiskIsFull({ report });
  return {
    address,
    duty,
    contact,
    left,
    reason,
    ...profile,
    revoked,
    managed,
    joined: key !== null,
    token,
    ...reported,
    ...(observeOnly && { observeOnly }),
    ...(release && { release }),
    ...(diskFull !== undefined && { diskFull }),
    ...(deadline !== undefined && { deadline }),
  };
}
