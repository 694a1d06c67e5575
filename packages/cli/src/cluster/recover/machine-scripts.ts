/** The scripts that a recovery runs as root on members' machines. Each can be repeated. */
import { preamble, startMemberAgent, stopMemberAgent, writeFile } from "@aether/cloud/internal/hosts/scripts";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { MemberRecoveryAnswer, MemberRecoveryRequest } from "@aether/node/internal/cluster/recovery/recover-member";
import { supersededMark } from "@aether/node/internal/cluster/recovery/recovered-file";

const recoverMemberSource = embed(import.meta.url, "./recover-member.sh");
const retireMemberSource = embed(import.meta.url, "./retire-member.sh");

const nodeFile = "/var/lib/aether/node.json";
const dataFolder = "/var/lib/aether/data";

const tooOld: MemberRecoveryAnswer = {
  unusable: "foreign",
  why: "it runs a release that is too old to recover on its machine",
  hint:
    "save its state with aether backup download FOLDER, and its volumes' files with `aether workload cp`; then\n" +
    "      aether cluster destroy, and aether cluster bootstrap FILE --from-backup FOLDER",
};

/** Fails unless the machine has a member of one of these clusters. A host may have been given to another cluster since. */
export const requireMemberScript = (...clusterIds: readonly string[]): string =>
  `${preamble}grep -qsF ${clusterIds.map((id) => `-e ${quoted(id)}`).join(" ")} ${nodeFile} || fail "it has no member of this cluster"\n`;

export const recoverScript = (request: MemberRecoveryRequest): string =>
  requireMemberScript(request.oldClusterId, request.clusterId) +
  fillScript(recoverMemberSource, {
    data: dataFolder,
    node_file: nodeFile,
    too_old: JSON.stringify(tooOld),
    request: JSON.stringify(request),
    start_agent: request.action === "recover" ? startMemberAgent : "",
  });

export const retireScript = (clusterId: string): string =>
  requireMemberScript(clusterId) +
  fillScript(retireMemberSource, {
    data: dataFolder,
    mark_superseded: writeFile(`${dataFolder}/recovered.json`, "0644", `${JSON.stringify(supersededMark)}\n`),
    stop_agent: stopMemberAgent,
  });
