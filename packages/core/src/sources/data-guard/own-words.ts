/**
 * What a command's own words already agree to. All else that needs consent must be in its `confirmVolumes`, so a command that is not
 * listed here, and has no such field, cannot put a volume at stake.
 */
import { ApplyRestore } from "../../cluster/restoration/commands.ts";
import { DeployApplication, RemoveService } from "../../delivery/application/commands.ts";
import { ExpireApplication } from "../../delivery/copies/commands.ts";
import { RollBackDeployment } from "../../delivery/deployment/commands.ts";
import type { Command } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { Stakes, VolumeAtStake } from "../../cluster/consent/shapes.ts";
import { RevertVm } from "../../storage/backup/sets/machine/commands.ts";
import { DeleteVolume } from "../../storage/volume/commands.ts";
import { RecoverWorkload, RemoveWorkload } from "../../workloads/workload/commands.ts";
import { ApplyObjects } from "../apply/commands.ts";
import { listUndeclared } from "../ownership/unlisted.ts";
import { ApplyGitCommit } from "../git-source/commands.ts";
import { gitSources } from "../git-source/state.ts";
import { renamedAwayServices, undeclaredServices } from "../object/application.ts";
import { ApproveProposal } from "../proposal/commands.ts";
import { proposals } from "../proposal/state.ts";

type Covers = (stake: VolumeAtStake, command: Command, world: World) => boolean;

const keepsData: Covers = ({ effect }) => effect === "unused";

const goesBack: Covers = ({ effect }) => effect === "unused" || effect === "empty";

/**
 * The Kubernetes operator gives each object's workload an owner of its own, and removes it by pruning with no object.
 * That names one workload, as `RemoveWorkload` does. Any other owner's empty list may be the output of a script that has failed.
 */
const deletesKubernetesObject = ({ objects, owner = "" }: typeof ApplyObjects.Type): boolean =>
  objects.length === 0 && /^kubernetes\/[0-9a-f]{10}\//.test(owner);

export const ownWords: ReadonlyMap<string, Covers> = new Map<string, Covers>([
  [DeleteVolume.type, ({ volume }, { id }) => volume === id],
  [RemoveWorkload.type, ({ effect }, { volumes }) => effect === "unused" || volumes === true],
  [RemoveService.type, keepsData],
  // The deployment that gave the lifetime has agreed to more than this.
  [ExpireApplication.type, keepsData],
  // The workload that is named gets the data that it had.
  [RecoverWorkload.type, ({ effect }) => effect === "handed-over"],
  // These three go back to what ran before, which must not wait. The volumes that they leave came with what is taken back.
  [RollBackDeployment.type, goesBack],
  [RevertVm.type, goesBack],
  [ApplyRestore.type, goesBack],
  [
    ApplyObjects.type,
    ({ effect }, command) => effect === "unused" && deletesKubernetesObject(command as typeof ApplyObjects.Type),
  ],
  // The gate has listed the volumes, and the approval has quoted the gate's digest.
  [ApplyGitCommit.type, (_stake, { id }, world) => typeof world.get(gitSources, id)?.row.blocked?.gate?.approvedBy === "string"],
]);

/** The stakes, in which what the command itself says needs no further consent. */
export function withOwnWords(stakes: Stakes, command: Command, world: World): Stakes {
  const covers = ownWords.get(command.type);
  if (covers === undefined) return stakes;
  const volumes = stakes.volumes.map((stake) => (covers(stake, command, world) ? { ...stake, needsConsent: false } : stake));
  return { ...stakes, volumes };
}

/** The services and workloads that the command's files no longer declare. No event shows them, since they run on. */
export function undeclaredBy(command: Command, world: World, actor: Identity): readonly string[] {
  if (command.type === DeployApplication.type)
    return [...undeclaredServices(world, actor, command.id, command), ...renamedAwayServices(world, actor, command.id, command)];
  const approved = command.type === ApproveProposal.type ? world.get(proposals, command.id)?.row : undefined;
  if (approved?.state === "open") return listUndeclared(world, approved.request, actor);
  return command.type === ApplyObjects.type ? listUndeclared(world, command as typeof ApplyObjects.Type, actor) : [];
}
