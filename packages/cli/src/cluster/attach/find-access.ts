/** From a login or a secret to the cluster that it opens. A member's certificate names its cluster, and proves the secret. */
import { loginPattern } from "@aether/core/internal/config/hosts-section";
import { toHost } from "@aether/core/internal/config/hosts-settings";
import { parseNodeFile } from "@aether/core/internal/config/node-file";
import { addressText } from "@aether/core/internal/kernel/address";
import { clusterName } from "@aether/core/internal/kernel/grammar";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { clusterOfMember } from "@aether/node/internal/agent/link/keys";
import { deriveCaKey } from "@aether/node/internal/base/pki/cluster-ca";
import { claimedClusterName, readServerCertificate } from "@aether/node/internal/cluster/client/server-certificate";
import { createPublicKey } from "node:crypto";
import { givenEndpoint } from "../../base/context/connection.ts";
import { chooseContext, readContexts, type Context } from "../../base/context/contexts.ts";
import { onHosts, ownLogins } from "../../base/provider/hosts-access.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";

const readMemberScript = embed(import.meta.url, "./read-member.sh");

interface Offered {
  readonly secret: string;
  readonly endpoints: readonly string[];
}

export interface ProvenAccess extends Offered {
  readonly cluster: Context["cluster"];
}

const connectMs = 5_000;

export async function findAccess(call: Invocation, shell: Shell): Promise<ProvenAccess> {
  const login = call.text("login");
  const secretFile = call.text("secret-file");
  const endpoint = givenEndpoint(call);
  if (login !== undefined && secretFile === undefined) {
    const { secret, endpoints } = await readFromMember(login, shell);
    return prove({ secret, endpoints: endpoint === undefined ? endpoints : [endpoint] });
  }
  if (secretFile === undefined || login !== undefined)
    throw usage("give either --login or --secret-file", "for example: aether cluster attach --login root@192.0.2.11");
  const secret = (await readTextFile(secretFile, { what: "the cluster secret", bytesMax: 16 * 1024 })).trim();
  if (secret === "") throw usage(`${secretFile} is empty`, "each member has the secret in /var/lib/aether/cluster-secret");
  return prove({ secret, endpoints: endpoint === undefined ? await knownEndpoints(call, shell) : [endpoint] });
}

async function knownEndpoints(call: Invocation, { home, env }: Shell): Promise<readonly string[]> {
  const all = await readContexts(home);
  if (all.contexts.length === 0) throw usage("this computer knows no member", "name one, as in --endpoint 192.0.2.11:7400");
  return chooseContext(all, call.text("context"), env["AETHER_CONTEXT"]).endpoints;
}

async function readFromMember(login: string, { env }: Shell): Promise<Offered> {
  if (!loginPattern.test(login)) throw usage("--login takes [USER@]ADDRESS", "for example --login root@192.0.2.11");
  const place = login.startsWith("ssh://") ? (URL.parse(login)?.hostname ?? "") : login.slice(login.lastIndexOf("@") + 1);
  const address = place.replaceAll(/[[\]]/g, "");
  const printed = await onHosts(() =>
    ownLogins(env).run(toHost({ address, login }, 1), "read the cluster secret", readMemberScript),
  );
  const [secret = "", text = ""] = printed.split("\n").map((line) => Buffer.from(line, "base64").toString().trim());
  if (secret === "")
    throw new Failure(
      exit.notFound,
      `${address} has no member of a cluster`,
      "name a member's machine; an agent has no cluster secret",
    );
  const parsed = parseNodeFile(text);
  if ("errors" in parsed)
    throw new Failure(
      exit.failed,
      `this release cannot read /var/lib/aether/node.json on ${address}`,
      "install the cluster's release here, or name another member",
    );
  const { listen, advertise, seeds } = parsed.ok;
  // The login may be an alias of ssh, and the member's own daemon may be down.
  const endpoints = [addressText({ host: address, port: listen.port }), advertise, ...seeds.map((seed) => seed.address)];
  return { secret, endpoints: [...new Set(endpoints)] };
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
