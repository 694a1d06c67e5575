/** The routes of people and their certificates. */
import * as Schema from "effect/Schema";
import { Index, PersonName, text } from "../../kernel/fields.ts";
import { consistency, writeHeaders, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RevokeOperator, SetAdmin } from "./commands.ts";
import { certificateFields, Days, PersonRole, RevocationReason } from "./events.ts";
import { allOperators, isAdmin } from "../../cluster/cluster/access.ts";
import { rightsFields } from "../scope/shapes.ts";

export const OperatorAnswer = Schema.Struct({
  name: Schema.String,
  ...certificateFields,
  renews: Schema.Boolean,
  addedBy: Schema.NullOr(Schema.String),
  revoked: Schema.NullOr(Schema.Struct({ by: Schema.String, at: Index, reason: Schema.String })),
  admin: Schema.optionalKey(Schema.Boolean),
  program: Schema.optionalKey(Schema.Boolean),
  ...rightsFields,
}).annotate({ identifier: "Operator" });

export const OperatorsAnswer = Schema.Struct({ index: Index, operators: Schema.Array(OperatorAnswer) }).annotate({
  identifier: "Operators",
});

export const AddOperatorRequest = Schema.Struct({
  name: PersonName,
  role: PersonRole,
  days: Schema.optionalKey(Days),
  program: Schema.optionalKey(Schema.Boolean),
  ...rightsFields,
  publicKey: text(1024),
}).annotate({ identifier: "AddOperatorRequest" });

/** `certificate` is PEM. */
export const CertificateAnswer = Schema.Struct({ index: Index, certificate: Schema.String }).annotate({
  identifier: "Certificate",
});

const Reach = Schema.Struct({
  application: Schema.String,
  hostAccess: Schema.Array(Schema.String),
  shared: Schema.Array(Schema.String),
});
export type Reach = typeof Reach.Type;

export const operatorRoutes = routeGroup("operators", "Who may use the cluster.", {
  list: route({
    method: "GET",
    path: "/v1/operators",
    roles: readers,
    summary: "The people on record, also revoked ones",
    query: consistency,
    success: OperatorsAnswer,
    read: (world, { index }) => ({
      index,
      operators: allOperators(world).map(({ id, row }) => ({ name: id, ...row, admin: isAdmin(world, id) })),
    }),
  }),
  add: route({
    method: "POST",
    path: "/v1/operators",
    roles: ["operator"],
    summary: "Issue a certificate to a person",
    description:
      "`publicKey` is a P-256 key in PEM. With `days` the certificate cannot be renewed. " +
      "With `program` it approves no operation that needs two people.",
    headers: writeHeaders,
    payload: AddOperatorRequest,
    success: CertificateAnswer,
  }),
  reach: route({
    method: "GET",
    path: "/v1/scope-reach",
    roles: readers,
    summary: "What access to some applications would open besides them",
    description:
      "`applications` is a list of names or patterns with commas. Each that runs is answered with its access to nodes, and with the " +
      "secrets, services, volumes and repositories that are not its own.",
    query: { applications: text(2048) },
    success: Schema.Struct({ applications: Schema.Array(Reach), warnings: Schema.Array(Schema.String) }),
  }),
  revoke: route({
    method: "POST",
    path: "/v1/operators/{name}/revoke",
    roles: ["operator"],
    summary: "Revoke a person's certificate",
    description:
      "Each member closes their connections when it applies the entry. `answer` names the agent and image tokens that end with it.",
    params: { name: PersonName },
    payload: Schema.Struct({ reason: Schema.optionalKey(RevocationReason) }),
    success: Written,
    command: (_world, { params, payload }) => RevokeOperator.unparsed(params.name, payload),
  }),
  setAdmin: route({
    method: "PUT",
    path: "/v1/operators/{name}/admin",
    roles: ["operator"],
    summary: "Make an operator an admin, or end that",
    description: "Only for admins. Their certificate stays the same.",
    params: { name: PersonName },
    payload: Schema.Struct({ admin: Schema.Boolean }),
    success: Written,
    command: (_world, { params, payload }) => SetAdmin.unparsed(params.name, payload),
  }),
  machineLogin: route({
    method: "POST",
    path: "/v1/machine-login",
    roles: ["operator"],
    summary: "Certify an ssh key for the cluster's cloud machines",
    description:
      "Only for admins, and valid for ten minutes. `key` is a public Ed25519 key in hex. The vendor must show its first 60 digits as the label " +
      "`aether-login-key` of this member's machine. Without a quorum, no other member's machine may run.",
    payload: Schema.Struct({ key: Schema.String.check(Schema.isPattern(/^[0-9a-f]{64}$/)) }),
    success: Schema.Struct({ certificate: Schema.String }),
  }),
  renew: route({
    method: "POST",
    path: "/v1/certificate/renew",
    roles: ["operator", "viewer"],
    tenants: "own",
    summary: "Renew the caller's certificate",
    description: "For the same key. Before the last third of its life the answer is the same certificate.",
    success: CertificateAnswer,
  }),
});
