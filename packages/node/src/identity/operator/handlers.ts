/** Handlers of the routes that issue certificates to people. No certificate leaves before its entry is committed. */
import { AddOperator, RecordCertificate } from "@aether/core/internal/identity/operator/commands";
import { loginIdOf, personDays, type PersonRole } from "@aether/core/internal/kernel/person";
import { createPublicKey, X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { operatorRoutes, type AddOperatorRequest, type CertificateAnswer } from "@aether/core/internal/identity/operator/routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { ClusterCa } from "../../base/pki/cluster-ca.ts";
import { identityOf } from "../../base/pki/guard.ts";
import { reissue } from "../../base/pki/reissue.ts";
import { checkValidity } from "../../base/pki/validity.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { readPoint, submitAsMember, submitCommand, type Asked, type OperationDeps } from "../../cluster/gateway/operations.ts";
import type { MachineLoginDeps } from "./machine-login.ts";

interface Deps extends OperationDeps {
  readonly cluster: { readonly id: string };
  /** Rejects with why this member cannot sign. */
  readonly authority: () => Promise<ClusterCa>;
}
type Issued = Promise<typeof CertificateAnswer.Type | Rejection>;

export const operatorHandlers: readonly Handler<Deps>[] = [
  handle(operatorRoutes.routes.add, (d, request) => add(d, request, request.payload)),
  handle(operatorRoutes.routes.renew, (d, { req }) => renew(d, req.socket as TLSSocket)),
];

/** The code of the clouds is loaded only where it is used. */
export const machineLoginHandler: Handler<MachineLoginDeps> = handle(
  operatorRoutes.routes.machineLogin,
  async (d, { caller, payload }) => {
    const { certifyMachineLogin } = await import("./machine-login.ts");
    return certifyMachineLogin(d, caller.name, payload.key);
  },
);

async function add(o: Deps, asked: Asked, { name, publicKey, program, ...terms }: typeof AddOperatorRequest.Type): Issued {
  if (!isP256(publicKey))
    return reject(
      "invalid",
      "publicKey is not a P-256 key in PEM",
      "openssl pkey -in KEY -pubout prints the public part of a key",
    );
  const ca = await signer(o);
  if ("rejected" in ca) return ca;
  const written = await submitCommand(o, asked, AddOperator.unparsed(name, { ...terms, ...(program && { program }) }));
  if ("rejected" in written) return written;
  const { issue } = written.answer as { readonly issue: number };
  const request = {
    clusterId: o.cluster.id,
    name,
    hosts: [],
    issue,
    days: personDays,
    isScoped: terms.scope !== undefined,
    ...terms,
  };
  return { index: written.index, certificate: await ca.certify(request, publicKey) };
}

/** The handshake has proved that the caller holds the key. */
async function renew(o: Deps, socket: TLSSocket): Issued {
  const old = socket.getPeerX509Certificate();
  if (old === undefined) return reject("unauthenticated", "the connection has closed", "ask again");
  if (loginIdOf(identityOf(socket).name) !== undefined)
    return reject("conflict", "the certificate of a login is never renewed", "run aether login");
  if (checkValidity(old, Date.now()) !== "due") return { index: o.store.applied, certificate: old.toString() };
  const ca = await signer(o);
  if ("rejected" in ca) return ca;
  const certificate = await reissue(ca, old);
  const index = await readPoint(o, "linearizable");
  if (typeof index !== "number") return index;
  const { name, role, issue = 0 } = identityOf(socket);
  const until = new X509Certificate(certificate).validToDate.getTime();
  // The route admits operators and viewers only.
  const written = await submitAsMember(o, RecordCertificate.unparsed(name, { role: role as PersonRole, issue, until }));
  if ("rejected" in written) return written;
  return { index: written.index, certificate };
}

const signer = ({ node, authority }: Deps): Promise<ClusterCa | Rejection> =>
  authority().catch((error: Error) => {
    const hint = "ask another member with --endpoint; local members get the key from aether cluster bootstrap FILE";
    return reject("not_ready", `${node} cannot sign certificates: ${error.message}`, hint);
  });

function isP256(pem: string): boolean {
  try {
    return createPublicKey(pem).asymmetricKeyDetails?.namedCurve === "prime256v1";
  } catch {
    return false;
  }
}
