import * as Schema from "effect/Schema";
import { ReleaseId } from "../../cluster/upgrade/release.ts";
import { trialMs } from "../../cluster/upgrade/versions.ts";
import { defineCommand } from "../../kernel/define.ts";
import { between, listOf, matching, NodeName } from "../../kernel/fields.ts";
import { digestPattern } from "../../workloads/artifact/names.ts";
import { OperationId } from "../operation/events.ts";
import { targetsMax } from "../../metal/pace/fields.ts";

const Platform = matching(/^[a-z0-9]{1,16}-[a-z0-9]{1,16}$/, "a platform, as linux-x64");

/** An `AgentUpgradeOrder`. */
export const orderFields = {
  release: ReleaseId,
  bundles: listOf(Schema.Struct({ platform: Platform, digest: matching(digestPattern, "the digest of an artifact") }), 8),
  allowOlder: Schema.Boolean,
  withinMs: between(trialMs.min, trialMs.max),
  stageOnly: Schema.optionalKey(Schema.Literal(true)),
};

export const upgradeAgentsFields = { ...orderFields, nodes: listOf(NodeName, targetsMax) };

export const UpgradeAgents = defineCommand({
  type: "UpgradeAgents",
  roles: ["operator"],
  id: OperationId,
  fields: upgradeAgentsFields,
});
