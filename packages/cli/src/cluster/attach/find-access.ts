/** From a login or a secret to the cluster that it opens. A member's certificate names its cluster, and proves the secret. */
import { loginPattern } from "@aether/core/internal/config/hosts-section";
import { toHost } from "@aether/core/internal/config/hosts-settings";
import { clusterName } from "@aether/core/internal/kernel/grammar";
import { clusterOfMember } from "@aether/node/internal/agent/link/keys";
import { deriveCaKey } from "@aether/node/internal/base/pki/cluster-ca";
import { claimedClusterName, readServerCertificate } from "@aether/node/internal/cluster/client/server-certificate";
import { createPublicKey } from "node:crypto";
import { givenEndpoint } from "../../base/context/connection.ts";
import { chooseContext, readContexts, type Context } from "../../base/context/contexts.ts";
import { ownLogins } from "../../base/provider/hosts-access.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import { readRecoveryFile } from "../recovery-file/read.ts";
import { readMember, type Offered } from "./read-member.ts";
import { readThroughVendor } from "./through-vendor.ts";

export interface ProvenAccess extends Offered {
  readonly cluster: Context["cluster"];
}

const connectMs = 5_000;

export async function findAccess(call: Invocation, shell: Shell): Promise<ProvenAccess> {
  const endpoint = givenEndpoint(call);
  const { secret, endpoints } = await readOffer(call, shell);
  if (endpoint !== undefined) return prove({ secret, endpoints: [endpoint] });
  return prove({ secret, endpoints: endpoints.length > 0 ? endpoints : await knownEndpoints(call, shell) });
}

async function readOffer(call: Invocation, shell: Shell): Promise<Offered> {
  const login = call.text("login");
  const secretFile = call.text("secret-file");
  const recoveryFile = call.text("recovery-file");
  if ([login, secretFile, recoveryFile, call.switched("vendor")].filter(Boolean).length !== 1)
    throw usage(
      "give one of --login, --recovery-file, --secret-file and --vendor",
      "for example: aether cluster attach --login root@192.0.2.11",
    );
  if (login !== undefined) return readByLogin(login, shell);
  if (secretFile !== undefined) return { secret: await readSecretFile(secretFile), endpoints: [] };
  if (recoveryFile === undefined) return readThroughVendor(call, shell);
  const { clusterSecret, endpoints } = await readRecoveryFile(recoveryFile, shell);
  return { secret: clusterSecret, endpoints };
}

async function readSecretFile(path: string): Promise<string> {
  const secret = (await readTextFile(path, { what: "the cluster secret", bytesMax: 16 * 1024 })).trim();
  if (secret === "") throw usage(`${path} is empty`, "each member has the secret in /var/lib/aether/cluster-secret");
  return secret;
}

async function knownEndpoints(call: Invocation, { home, env }: Shell): Promise<readonly string[]> {
  const all = await readContexts(home);
  if (all.contexts.length === 0) throw usage("this computer knows no member", "name one, as in --endpoint 192.0.2.11:7400");
  return chooseContext(all, call.text("context"), env["AETHER_CONTEXT"]).endpoints;
}

async function readByLogin(login: string, { env }: Shell): Promise<Offered> {
  if (!loginPattern.test(login)) throw usage("--login takes [USER@]ADDRESS", "for example --login root@192.0.2.11");
  const place = login.startsWith("ssh://") ? (URL.parse(login)?.hostname ?? "") : login.slice(login.lastIndexOf("@") + 1);
  const address = place.replaceAll(/[[\]]/g, "");
  return readMember(ownLogins(env), toHost({ address, login }, 1));
}

/** The first endpoint that fits decides, because a former member may still answer for the cluster as it was before a recovery. */
async function prove({ secret, endpoints }: Offered): Promise<ProvenAccess> {
  const certificates = await Promise.all(endpoints.map((endpoint) => readServerCertificate(endpoint, connectMs)));
  const clusters = certificates.map((certificate) => {
    const name = claimedClusterName(certificate);
    if (certificate === undefined || !clusterName.pattern.test(name)) return null;
    const id = clusterOfMember(certificate, createPublicKey(deriveCaKey(secret, name)));
    return id === null ? null : { id, name };
  });
  const cluster = clusters.find((one) => one !== null);
  if (cluster !== undefined) return { secret, cluster, endpoints: endpoints.filter((_, at) => clusters[at]?.id === cluster.id) };
  const answering = endpoints.find((_, at) => certificates[at] !== undefined);
  if (answering !== undefined)
    throw new Failure(
      exit.rejected,
      `this is not the secret of the cluster at ${answering}`,
      "after a rotation only the newest one works; --login USER@ADDRESS reads it from a member",
    );
  const hint = "start one, on its machine: sudo systemctl start aetherd; or name another address with --endpoint HOST:PORT";
  throw new Failure(exit.notReady, `no member answers at ${endpoints.join(", ")}`, hint);
}
