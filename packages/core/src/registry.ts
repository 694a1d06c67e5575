/** Everything Aether knows: a noun is a folder here and one line below. */
import { access } from "./access/access.ts";
import { agent } from "./agent/agent.ts";
import { agentToken } from "./agent-token/agent-token.ts";
import { alert, silence } from "./alert/nouns.ts";
import { alertRuleNoun } from "./alert-rule/alert-rule.ts";
import { appService, deployment } from "./application/nouns.ts";
import { artifact } from "./artifact/artifact.ts";
import { backup } from "./backup-job/backup.ts";
import { acme, certificate } from "./certificate/certificate.ts";
import { chassis } from "./chassis/chassis.ts";
import { cluster } from "./cluster-rules/cluster.ts";
import { dashboard } from "./dashboard/dashboard.ts";
import { balancer } from "./entrance/balancer.ts";
import { entrance } from "./entrance/entrance.ts";
import { fence } from "./fence/fence.ts";
import { fencing } from "./fencing/fencing.ts";
import { declaredNouns } from "./fleet-file/nouns.ts";
import { generation } from "./generation/generation.ts";
import { imageToken } from "./image-token/image-token.ts";
import { instanceCondition } from "./instance-condition/instance-condition.ts";
import { disruption } from "./disruption-rules/disruption.ts";
import { instance } from "./instance/instance.ts";
import { makeRegistry, type Registry } from "./kernel/registry.ts";
import type { Noun } from "./kernel/noun.ts";
import { login, oidc } from "./login/login.ts";
import { metricsExport } from "./metrics-export/metrics-export.ts";
import { inventory, machine } from "./machine/machine.ts";
import { node } from "./node/node.ts";
import { operator } from "./operator/operator.ts";
import { receiver } from "./receiver/receiver.ts";
import { restorationNouns } from "./restoration/restoration.ts";
import { nodeReboot, reboot } from "./reboot/nouns.ts";
import { routing } from "./routing/routing.ts";
import { rotation, rotationReceipt } from "./rotation/rotation.ts";
import { pool } from "./pool/pool.ts";
import { power } from "./machine-power/nouns.ts";
import { auction, placement, volume, workload } from "./scheduler/nouns.ts";
import { secretGrants } from "./secret-grants.ts";
import { secretStore } from "./secret-store/secret-store.ts";
import { secretVersion } from "./secret-version/secret-version.ts";
import { secretNoun } from "./secret/secret.ts";
import { tenant } from "./tenant/tenant.ts";
import { endpoint, feed, serviceAddress } from "./service/nouns.ts";
import { setting } from "./setting/setting.ts";
import { threshold } from "./threshold/threshold.ts";
import { upgrade } from "./upgrade/upgrade.ts";
import { volumeCatalog, volumeJob } from "./volume-backup/nouns.ts";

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
