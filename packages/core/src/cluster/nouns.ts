/** The nouns of the domain `cluster`, for the registry. */
import type { Domain } from "../kernel/domain.ts";
import { agentToken } from "./agent-token/agent-token.ts";
import { agent } from "./agent/agent.ts";
import { backup } from "./backup-job/backup.ts";
import { cloudInstanceCondition } from "./cloud-instance-condition/instance-condition.ts";
import { cloudInstance } from "./cloud-instance/instance.ts";
import { cluster } from "./cluster/cluster.ts";
import { generation } from "./generation/generation.ts";
import { machineSize } from "./machine-size/machine-size.ts";
import { node } from "./member/node.ts";
import { setting } from "./setting/setting.ts";
import { upgrade } from "./upgrade/upgrade.ts";
import { publicAddress } from "./public-address/public-address.ts";
import { hostRecord } from "./host-record/host-record.ts";

export const clusterDomain: Domain = {
  nouns: [
    cluster,
    node,
    setting,
    backup,
    cloudInstance,
    cloudInstanceCondition,
    upgrade,
    agentToken,
    agent,
    generation,
    publicAddress,
    hostRecord,
    machineSize,
  ],
};
