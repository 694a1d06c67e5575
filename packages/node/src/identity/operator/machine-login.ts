/**
 * Lets an admin who lacks the cluster secret log in to the cloud's machines, as a recovery needs. The login is root's, and so leads to the secret.
 *
 * Two proofs are needed, because neither is enough. A member without a quorum may have missed the admin's revocation. And accounts let many
 * people write labels who must not read the disks.
 */
import { value as reveal } from "effect/Redacted";
import { carries } from "@aether/cloud/internal/contract/labels";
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
import { openProvider } from "../../cluster/provider/open.ts";

export interface MachineLoginDeps {
  readonly configuration: NodeFile;
  readonly store: { readonly world: World };
  readonly log: Log;
}

const validMs = 600_000;
const vendorMs = 8_000;

/** `key` is a public Ed25519 key in hex. */
export async function certifyMachineLogin(
  { configuration, store: { world }, log }: MachineLoginDeps,
  person: string,
  key: string,
  open = openProvider,
): Promise<{ readonly certificate: string } | Rejection> {
  if (!isAdminOnRecord(world, person)) return notAdmin(world, person, "log in to the machines");
  const node = configuration.node.name;
  const cannotAsk = (why: string) =>
    reject("conflict", `${node} cannot ask the vendor: ${why}`, "for other ways, see: aether cluster attach --help");
  const machineId = world.get(cloudInstances, node)?.row.id;
  if (machineId == null) return cannotAsk("it is on no cloud machine");
  const opened = await open(theCluster(world)?.row.configuration, configuration);
  if ("why" in opened) return cannotAsk(opened.why);
  const machine = await ask(opened.provider.compute.get(machineId as InstanceId), AbortSignal.timeout(vendorMs)).catch(
    () => null,
  );
  await opened.close();
  if (machine?.ok !== true) return cannotAsk(machine?.error.message ?? "it does not answer");
  if (!carries(machine.value.labels, loginKeyLabels(key)))
    return reject(
      "stale",
      `the vendor does not show this key among the labels of ${node}`,
      "aether cluster attach --vendor sets it",
    );

  log.warn("machine-login-certified", { person, key });
  const caKey = deriveCaKey(reveal(opened.secrets.clusterSecret), configuration.cluster.name);
  return { certificate: certifySshKey(caKey, { point: Buffer.from(key, "hex") }, loginUser, Date.now() + validMs) };
}
