/** The routes by which the dashboard has a member provision a host. */
import * as Schema from "effect/Schema";
import { matching, NodeName, text } from "../../kernel/fields.ts";
import { profileChange } from "../../kernel/labels.ts";
import { Count, listQuery, named, nextPage, paging, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { nodeRoles } from "../node-role/state.ts";
import { CancelProvisioning } from "./commands.ts";
import { Ending, Phase, provisioningTarget, sshEndpoint } from "./events.ts";
import { provisionings, type ProvisioningRow } from "./state.ts";

const ProvisioningAnswer = named(
  "Provisioning",
  Schema.Struct({
    id: Schema.String,
    address: Schema.String,
    port: Count,
    user: Schema.String,
    role: Schema.String,
    fingerprint: Schema.String,
    member: Schema.String,
    by: Schema.String,
    since: Count,
    at: Count,
    state: Schema.Literals(["running", ...Ending.literals]),
    phase: Phase,
    text: Schema.String,
    hint: Schema.String,
    node: Schema.NullOr(Schema.String),
  }),
);
export type ProvisioningAnswer = typeof ProvisioningAnswer.Type;

const HostKey = Schema.Struct({ key: Schema.String, fingerprint: Schema.String });
export type HostKey = typeof HostKey.Type;

export const hostKeyPattern = /^(?:ssh-ed25519|ecdsa-sha2-nistp(?:256|384|521)|ssh-rsa) [A-Za-z0-9+/]{32,2800}={0,2}$/;

/** A second line would reach the shell on the host, after sudo has read the first. */
const password = Schema.optional(matching(/^\P{Cc}{1,1024}$/u, "one line of text"));

const ProvisioningRequest = Schema.Struct({
  ...provisioningTarget,
  hostKey: matching(hostKeyPattern, "a host key as TYPE BASE64"),
  /** For ssh, unless there is a private key, and for sudo. */
  password,
  privateKey: Schema.optional(text(16_384)),
  passphrase: password,
  name: Schema.optional(NodeName),
  ...profileChange,
});
export type ProvisioningRequest = typeof ProvisioningRequest.Type;

function show(world: World, id: string, row: ProvisioningRow): ProvisioningAnswer {
  const role = row.state === "running" && row.node !== null ? world.get(nodeRoles, row.node)?.row : undefined;
  const step = role?.steps.at(-1);
  return { id, ...row, text: role?.report?.why || (step === undefined ? row.text : `${step.step}: ${step.text}`) };
}

export const provisioningRoutes = routeGroup("provisionings", "Hosts that a member makes nodes over ssh.", {
  list: route({
    method: "GET",
    path: "/v1/provisionings",
    roles: readers,
    summary: "The provisionings of the last week",
    description: paging,
    query: listQuery,
    success: Schema.Struct({ index: Count, provisionings: Schema.Array(ProvisioningAnswer), ...nextPage }),
    list: {
      name: "provisionings",
      tables: [provisionings],
      show(rows, id, _request, world): ProvisioningAnswer | undefined {
        const row = rows.get(provisionings, id)?.row;
        return row && show(world, id, row);
      },
    },
  }),
  hostKey: route({
    method: "POST",
    path: "/v1/ssh-host-key",
    roles: ["operator"],
    summary: "The SSH host key that the member finds at an address",
    description: "The member does not log in. Compare the fingerprint with the host's own before you send a login.",
    payload: Schema.Struct(sshEndpoint),
    success: HostKey,
  }),
  start: route({
    method: "POST",
    path: "/v1/provisionings",
    roles: ["operator"],
    summary: "Push a role to a bare host, and make it a node",
    description:
      "The answering member logs in, only to a host that has `hostKey`. It keeps `password`, `privateKey` and `passphrase` " +
      "in memory until the host has joined, and gives them to no other member.",
    payload: ProvisioningRequest,
    success: Schema.Struct({ id: Schema.String }),
  }),
  cancel: route({
    method: "POST",
    path: "/v1/provisionings/{id}/cancel",
    roles: ["operator"],
    summary: "End the login, and revoke its join token",
    params: { id: Schema.String },
    success: Written,
    command: (_world, { params }) => CancelProvisioning.unparsed(params.id, {}),
  }),
});
