/**
 * Lets an admin who lacks the cluster secret log in to the cloud's machines, as a recovery needs. The login is root's, and so leads to the secret.
 *
 * The person must be an admin, and must have labelled this member's machine. The label alone is not enough, because accounts let many
 * people write labels who must not read the disks.
 *
 * A member that is cut off may have missed the admin's revocation. So its own rows decide only if the vendor shows that no other member
 * runs. A recovery would then go on from these very rows.
 */
import { value as reveal } from "effect/Redacted";
import { byRole, carries, clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { InstanceId } from "@aether/cloud/internal/contract/provider";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { notAdmin } from "@aether/core/internal/cluster/cluster/access";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { isAdminOnRecord } from "@aether/core/internal/identity/admin/openings";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { deriveCaKey } from "../../base/pki/cluster-ca.ts";
import { certifySshKey } from "../../base/pki/ssh-keys.ts";
import type { Log } from "../../base/process/log.ts";
import { loginKeyLabels, loginUser } from "../../cluster/enrollment/machine-login.ts";
import { ask } from "../../cluster/provider/ask.ts";
import { openProvider, type OpenProvider } from "../../cluster/provider/open.ts";
import type { Gateway } from "../../cluster/gateway/gateway.ts";

export interface MachineLoginDeps {
  readonly configuration: NodeFile;
  readonly store: { readonly world: World };
  /** Null while the member has not rejoined. */
  readonly gateway: Pick<Gateway, "barrier"> | null;
  readonly log: Log;
}

interface Claim {
  readonly world: World;
  readonly node: string;
  readonly key: string;
  /** A quorum has confirmed `world`. */
  readonly isCurrent: boolean;
}

const validMs = 600_000;
const quorumMs = 3_000;
const vendorMs = 8_000;
const otherWays = "for other ways, see: aether cluster attach --help";

/** `key` is a public Ed25519 key in hex. */
export async function certifyMachineLogin(
  { configuration, store, gateway, log }: MachineLoginDeps,
  person: string,
  key: string,
  open = openProvider,
): Promise<{ readonly certificate: string } | Rejection> {
  const isCurrent = typeof (await gateway?.barrier(quorumMs)) === "number";
  const { world } = store;
  if (!isAdminOnRecord(world, person)) return notAdmin(world, person, "log in to the machines");
  const node = configuration.node.name;
  const opened = await open(theCluster(world)?.row.configuration, configuration);
  if ("why" in opened) return cannotAsk(node, opened.why);
  const refusal = await vendorRefusal(opened, { world, node, key, isCurrent }).catch(() => cannotAsk(node, "it does not answer"));
  await opened.close();
  if (refusal !== null) return refusal;

  log.warn("machine-login-certified", { person, key });
  const caKey = deriveCaKey(reveal(opened.secrets.clusterSecret), configuration.cluster.name);
  return { certificate: certifySshKey(caKey, { point: Buffer.from(key, "hex") }, loginUser, Date.now() + validMs) };
}

const cannotAsk = (node: string, why: string): Rejection =>
  reject("conflict", `${node} cannot ask the vendor: ${why}`, otherWays);

async function vendorRefusal(
  { provider: { compute } }: OpenProvider,
  { world, node, key, isCurrent }: Claim,
): Promise<Rejection | null> {
  const signal = AbortSignal.timeout(vendorMs);
  const ownId = world.get(cloudInstances, node)?.row.id;
  if (ownId == null) return cannotAsk(node, "it is on no cloud machine");
  const own = await ask(compute.get(ownId as InstanceId), signal);
  if (!own.ok) return cannotAsk(node, own.error.message);
  if (!carries(own.value.labels, loginKeyLabels(key)))
    return reject(
      "stale",
      `the vendor does not show this key among the labels of ${node}`,
      "aether cluster attach --vendor sets it",
    );
  if (isCurrent) return null;

  // The list has the machines that this member has missed. The rows have those whose labels somebody has changed.
  const listed = await ask(compute.list(clusterLabels(theCluster(world)?.row.name ?? "")), signal);
  if (!listed.ok) return cannotAsk(node, listed.error.message);
  const machines = [...byRole(listed.value).members];
  for (const { row } of [...world.all(cloudInstances)]) {
    if (row.agent !== undefined || row.id === null || machines.some(({ id }) => id === row.id)) continue;
    const machine = await ask(compute.get(row.id as InstanceId), signal);
    if (machine.ok) machines.push(machine.value);
    else if (machine.error._tag !== "NotFound") return cannotAsk(node, machine.error.message);
  }
  const running = machines.filter(({ id, power, state }) => id !== ownId && power !== "off" && state !== "deleting");
  if (running.length === 0) return null;
  return reject(
    "conflict",
    `no quorum confirms that you are an admin, and ${running.map(({ name }) => name).join(", ")} may know more than ${node}`,
    `if the quorum is lost for good, first stop those machines at the vendor; ${otherWays}`,
  );
}
