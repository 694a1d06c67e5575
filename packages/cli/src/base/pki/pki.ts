/** The cluster's certificates on the operator's machine. What is there and intact is kept; what is due or not valid now is renewed. */
import { personDays } from "@aether/core/internal/kernel/person";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { casIn, issuerIn } from "@aether/node/internal/base/pki/ca-bundle";
import { caKeyFile, deriveCa, deriveCaKey, type ClusterCa } from "@aether/node/internal/base/pki/cluster-ca";
import { reissue } from "@aether/node/internal/base/pki/reissue";
import { isValidAt, checkValidity } from "@aether/node/internal/base/pki/validity";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { exit, Failure } from "../terminal/failure.ts";

/** Paths of PEM files. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface Authority {
  readonly clusterId: string;
  readonly folder: string;
  readonly ca: ClusterCa;
  /** PEM. */
  readonly caKey: string;
  /** Path. */
  readonly caFile: string;
}

const memberDays = 3650;

export const caFile = (folder: string): string => join(folder, "ca.pem");
export const pairOf = (folder: string, name: string): KeyPair => ({
  certificate: join(folder, `${name}.pem`),
  key: join(folder, `${name}.key`),
});

/**
 * Derives the CA from the secret and keeps its certificate in the folder. Refuses a secret that is not the one the cluster was
 * made with: its certificates would be worth nothing to the running members.
 */
export async function openAuthority(folder: string, clusterId: string, clusterName: string, secret: string): Promise<Authority> {
  const ca = await deriveCa(secret, clusterName);
  if (!isValidAt(new X509Certificate(ca.certificate), Date.now()))
    throw new Failure(
      exit.failed,
      `no certificate can be issued in the year ${new Date().getUTCFullYear()}`,
      "set this computer's clock",
    );
  const path = caFile(folder);
  const known = await readIfThere(path);
  if (known === null) await writeDurably(path, ca.certificate, 0o644);
  else if (publicKey(readCertificate(known, path)) !== publicKey(ca.certificate)) {
    throw new Failure(
      exit.rejected,
      `the cluster secret is not the one that ${clusterName} was made with, or rotated to (its CA in ${path} has another key)`,
      "give the original secret, or the newest after a rotation; or destroy the cluster and bootstrap again",
    );
  }
  const trusted = known ?? ca.certificate;
  return { clusterId, folder, ca: { ...ca, trusted }, caKey: deriveCaKey(secret, clusterName), caFile: path };
}

/** Whether one of a cluster's CAs (PEM) is computed from this secret. */
export const isSecretOf = async (ca: string, clusterName: string, secret: string): Promise<boolean> => {
  const derived = publicKey((await deriveCa(secret, clusterName)).certificate);
  return casIn(ca).some((one) => publicKey(one.toString()) === derived);
};

/** The text, when it is a certificate. */
function readCertificate(text: string, path: string): string {
  try {
    return new X509Certificate(text).toString();
  } catch {
    const hint = "restore it from a copy, or remove it: it is computed from the cluster secret again";
    throw new Failure(exit.failed, `${path} is damaged: it is no certificate`, hint);
  }
}

const publicKey = (certificate: string): string =>
  new X509Certificate(certificate).publicKey.export({ type: "spki", format: "der" }).toString("hex");

/** Writes the CA's key beside its certificate. Local members sign with this file, as they are not given the cluster secret. */
export async function keepCaKey(authority: Authority): Promise<void> {
  const path = caKeyFile(authority.caFile);
  if ((await readIfThere(path)) !== authority.caKey) await writeDurably(path, authority.caKey, 0o600);
}

/** Issues or renews the certificate of a member on this computer. Says whether it wrote one. */
export async function issueMember(authority: Authority, node: string): Promise<boolean> {
  await keepCaKey(authority);
  return issue(authority, node, "member", ["127.0.0.1", "localhost"], memberDays);
}

/** The operator who bootstraps, and a viewer to hand out. A certificate that is there keeps its name. */
export async function issuePeople(authority: Authority, name = "operator"): Promise<boolean> {
  const operator = await issue(authority, name, "operator", [], personDays);
  const viewer = await issue(authority, "viewer", "viewer", [], personDays);
  return operator || viewer;
}

/** Issues a pair unless an intact one is there. An intact one that is due or not valid now is renewed for its key. Says whether it wrote. */
async function issue(
  authority: Authority,
  name: string,
  role: "member" | "operator" | "viewer",
  hosts: readonly string[],
  days: number,
): Promise<boolean> {
  const paths = pairOf(authority.folder, role === "member" ? name : role);
  const certificate = await readIfThere(paths.certificate);
  const key = await readIfThere(paths.key);
  if (certificate !== null && key !== null && isOurs(certificate, key, authority)) {
    const old = new X509Certificate(certificate);
    if (checkValidity(old, Date.now()) === "sound") return false;
    await writeDurably(paths.certificate, await reissue(authority.ca, old), 0o644);
    return true;
  }
  const issued = await authority.ca.issue({ clusterId: authority.clusterId, role, name, hosts, days });
  // A run that is interrupted between these writes leaves a key without a matching certificate. The next run then issues both again.
  await writeDurably(paths.key, issued.key, 0o600);
  await writeDurably(paths.certificate, issued.certificate, 0o644);
  return true;
}

/** Whether the certificate names this cluster's id, is signed by one of its CAs, and belongs to the key. Its dates are not looked at. */
function isOurs(certificate: string, key: string, authority: Authority): boolean {
  try {
    const parsed = new X509Certificate(certificate);
    const ours = parsed.subjectAltName?.includes(`aether://${authority.clusterId}/`) === true;
    const signed = issuerIn(casIn(authority.ca.trusted ?? authority.ca.certificate), parsed) !== undefined;
    return ours && signed && parsed.checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}
