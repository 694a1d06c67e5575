/** Everything Aether knows: a noun is a folder here and one line below. */
import { access } from "./workloads/exec/access.ts";
import { agent } from "./cluster/agent/agent.ts";
import { agentToken } from "./cluster/agent-token/agent-token.ts";
import { alert, silence } from "./monitoring/alert/nouns.ts";
import { alertRuleNoun } from "./monitoring/alert-rule/alert-rule.ts";
import { appService, deployment } from "./delivery/application/nouns.ts";
import { artifact } from "./workloads/artifact/artifact.ts";
import { backup } from "./cluster/backup-job/backup.ts";
import { acme, certificate } from "./delivery/certificate/certificate.ts";
import { chassis } from "./fencing/chassis/chassis.ts";
import { cluster } from "./cluster/cluster/cluster.ts";
import { dashboard } from "./identity/dashboard-login/dashboard.ts";
import { balancer } from "./delivery/ingress/balancer.ts";
import { entrance } from "./delivery/ingress/entrance.ts";
import { fence } from "./fencing/fence/fence.ts";
import { fencing } from "./fencing/levels/fencing.ts";
import { declaredNouns } from "./metal/fleet-file/nouns.ts";
import { generation } from "./cluster/generation/generation.ts";
import { imageToken } from "./metal/image-token/image-token.ts";
import { instanceCondition } from "./cluster/cloud-instance-condition/instance-condition.ts";
import { disruption } from "./maintenance/disruption/disruption.ts";
import { instance } from "./cluster/cloud-instance/instance.ts";
import { makeRegistry, type Registry } from "./kernel/registry.ts";
import type { Noun } from "./kernel/noun.ts";
import { login, oidc } from "./identity/login/login.ts";
import { metricsExport } from "./monitoring/metrics-export/metrics-export.ts";
import { inventory, machine } from "./metal/machine/machine.ts";
import { node } from "./cluster/member/node.ts";
import { operator } from "./identity/operator/operator.ts";
import { receiver } from "./monitoring/receiver/receiver.ts";
import { restorationNouns } from "./cluster/restoration/restoration.ts";
import { nodeReboot, reboot } from "./maintenance/reboot/nouns.ts";
import { routing } from "./delivery/routing/routing.ts";
import { rotation, rotationReceipt } from "./identity/rotation/rotation.ts";
import { pool } from "./workloads/pool/pool.ts";
import { power } from "./metal/power/nouns.ts";
import { auction } from "./workloads/scheduler/nouns.ts";
import { secretGrants } from "./secret-grants.ts";
import { secretStore } from "./workloads/secret-store/secret-store.ts";
import { secretVersion } from "./workloads/secret-version/secret-version.ts";
import { secretNoun } from "./workloads/secret/secret.ts";
import { tenant } from "./workloads/tenant/tenant.ts";
import { endpoint, feed, serviceAddress } from "./delivery/discovery/nouns.ts";
import { setting } from "./cluster/setting/setting.ts";
import { threshold } from "./monitoring/threshold/threshold.ts";
import { upgrade } from "./cluster/upgrade/upgrade.ts";
import { volumeCatalog, volumeJob } from "./storage/backup/nouns.ts";
import { volume } from "./storage/volume/volume.ts";
import { workload } from "./workloads/workload/workload.ts";
import { placement } from "./workloads/placement/placement.ts";

const listed: readonly Noun[] = [
  // One a line. A backup holds those that declare `backup`, in this order.
  cluster,
  node,
  setting,
  backup,
  instance,
  instanceCondition,
  operator,
  upgrade,
  rotation,
  rotationReceipt,
  access,
  agentToken,
  agent,
  generation,
  artifact,
  pool,
  ...declaredNouns,
  imageToken,
  machine,
  inventory,
  tenant,
  workload,
  volume,
  volumeJob,
  volumeCatalog,
  placement,
  auction,
  power,
  reboot,
  nodeReboot,
  disruption,
  chassis,
  fencing,
  fence,
  endpoint,
  feed,
  serviceAddress,
  secretNoun(secretGrants),
  secretStore,
  secretVersion,
  oidc,
  login,
  metricsExport,
  entrance,
  balancer,
  routing,
  acme,
  certificate,
  appService,
  deployment,
  dashboard,
  alert,
  silence,
  threshold,
  receiver,
];

const nouns = [...listed, alertRuleNoun(listed)];

export const registry: Registry = makeRegistry([
  ...nouns,
  ...restorationNouns(nouns.filter((noun) => noun.backup !== undefined)),
]);
