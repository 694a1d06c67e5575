/** The endpoints of core/api/operators.ts. No certificate leaves before its entry is committed. */
import { createPublicKey, X509Certificate } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { AetherApi } from "@aether/core/api/api";
import type { AddOperatorRequest, CertificateAnswer } from "@aether/core/api/operators";
import { theCluster } from "@aether/core/cluster/state";
import { reject, type Rejection } from "@aether/core/kernel/command";
import { personDays } from "@aether/core/operator/state";
import { allOperators } from "@aether/core/operator/view";
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder";
import type { ClusterCa } from "../identity/cluster-ca.ts";
import { identityOf } from "../identity/guard.ts";
import { reissue } from "../identity/reissue.ts";
import { validityOf } from "../identity/validity.ts";
import { askedOf, type CallOf, type Running } from "./handler-parts.ts";
import { readPoint, submitCommand, type Asked, type OperationDeps } from "../gateway/operations.ts";

/** Rejects with why this member cannot sign. */
type Authority = () => Promise<ClusterCa>;
type Deps = OperationDeps & { readonly cluster: { readonly id: string } };
type Issued = Promise<typeof CertificateAnswer.Type | Rejection>;

export const operatorsGroup = (authority: Authority, running: Running, callOf: CallOf) =>
  HttpApiBuilder.group(AetherApi, "operators", (group) =>
    group
      .handle("list", ({ query }) =>
        running(async (o) => {
          const index = await readPoint(o, query.consistency ?? "linearizable");
          if (typeof index !== "number") return index;
          return { index, operators: allOperators(o.store.world).map(({ id, row }) => ({ name: id, ...row })) };
        }),
      )
      .handle("add", ({ request, headers, payload }) =>
        running((o) => add(o, authority, askedOf(callOf(request), headers), payload)),
      )
      .handle("revoke", ({ request, params, headers, payload }) =>
        running((o) =>
          submitCommand(o, askedOf(callOf(request), headers), { type: "RevokeOperator", id: params.name, ...payload }),
        ),
      )
      .handle("renew", ({ request }) =>
        running((o) => renew(o, authority, (request.source as IncomingMessage).socket as TLSSocket)),
      ),
  );

async function add(
  o: Deps,
  authority: Authority,
  asked: Asked,
  { name, publicKey, ...terms }: typeof AddOperatorRequest.Type,
): Issued {
  if (!isP256(publicKey))
    return reject(
      "invalid",
      "publicKey is not a P-256 key in PEM",
      "openssl pkey -in KEY -pubout prints the public part of a key",
    );
  const ca = await signer(o, authority);
  if ("rejected" in ca) return ca;
  const written = await submitCommand(o, asked, { type: "AddOperator", id: name, ...terms });
  if ("rejected" in written) return written;
  const { issue } = written.answer as { readonly issue: number };
  const request = { clusterId: o.cluster.id, name, hosts: [], issue, days: personDays, ...terms };
  return { index: written.index, certificate: await ca.certify(request, publicKey) };
}

/** The handshake has proved that the caller holds the key. */
async function renew(o: Deps, authority: Authority, socket: TLSSocket): Issued {
  const old = socket.getPeerX509Certificate();
  if (old === undefined) return reject("unauthenticated", "the connection has closed", "ask again");
  if (validityOf(old, Date.now()) !== "due") return { index: o.store.applied, certificate: old.toString() };
  const ca = await signer(o, authority);
  if ("rejected" in ca) return ca;
  const certificate = await reissue(ca, old);
  const index = await readPoint(o, "linearizable");
  if (typeof index !== "number") return index;
  // At feature level 1 there is no record to keep, nobody can have been revoked, and the leader may not know the command.
  if (theCluster(o.store.world)?.row.featureLevel === 1) return { index, certificate };
  const { name, role, issue = 0 } = identityOf(socket);
  const until = new X509Certificate(certificate).validToDate.getTime();
  const asked = { caller: { name: o.node, role: "member" }, requestKey: null, ifMatch: null } as const;
  const written = await submitCommand(o, asked, { type: "RecordCertificate", id: name, role, issue, until });
  if ("rejected" in written) return written;
  return { index: written.index, certificate };
}

const signer = ({ node }: Deps, authority: Authority): Promise<ClusterCa | Rejection> =>
  authority().catch((error: Error) => {
    const hint = "ask another member with --endpoint; local members get the key from aether cluster bootstrap --config FILE";
    return reject("not_ready", `${node} cannot sign certificates: ${error.message}`, hint);
  });

function isP256(pem: string): boolean {
  try {
    return createPublicKey(pem).asymmetricKeyDetails?.namedCurve === "prime256v1";
  } catch {
    return false;
  }
}
