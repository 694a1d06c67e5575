/** What some commands would put at stake, without writing anything. Dry runs and dialogs ask here before they send the command. */
import { ConfigureCluster } from "../../cluster/cluster/commands.ts";
import {
  DeployApplication,
  RemoveService,
  RevertService,
  ScaleService,
  StartWorkloadInstance,
} from "../../delivery/application/commands.ts";
import { RollBackDeployment } from "../../delivery/deployment/commands.ts";
import { reject, type Command, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import type { Stakes } from "../../cluster/consent/shapes.ts";
import { DeleteVolume } from "../../storage/volume/commands.ts";
import { DeclareWorkload, RemoveWorkload } from "../../workloads/workload/commands.ts";
import { Attempt } from "./attempt.ts";
import { assumeUploaded } from "../object/assumed.ts";
import { objectKinds } from "../object/kinds.ts";
import { findStakesOfCommand } from "../data-guard/guard.ts";

/** A viewer may ask too, and must not learn from the refusals of other commands what it cannot read. */
const previewed: readonly string[] = [
  DeclareWorkload,
  RemoveWorkload,
  DeployApplication,
  ScaleService,
  RevertService,
  RemoveService,
  RollBackDeployment,
  DeleteVolume,
  StartWorkloadInstance,
  ConfigureCluster,
].map(({ type }) => type);

/** The stakes of these would tell whether a value in their spec is the present one. */
export const viewerPreviewRefusal = ({ type }: Command): Rejection | null =>
  objectKinds.some(({ command }) => command === type)
    ? reject("forbidden", `a viewer may not ask for the stakes of ${type}`, "a plan has them: POST /v1/objects/plan")
    : null;

/** `uploads`: digests that count as artifacts of the cluster. It answers with the command's refusal, if its rule has one. */
export function previewStakes(
  registry: Registry,
  world: World,
  { command: input, uploads = [] }: { readonly command: Command; readonly uploads?: readonly string[] },
  context: DecideContext,
): Stakes | Rejection {
  if (!previewed.includes(input.type))
    return reject("invalid", "the stakes of this type of command cannot be asked for", `the types are ${previewed.join(", ")}`);
  const attempt = new Attempt(registry, world, context);
  attempt.draft.apply(uploads.map((digest) => assumeUploaded(digest, context)));
  const decision = attempt.decide(input);
  return "rejected" in decision ? decision : findStakesOfCommand(registry, world, input, decision.events, context);
}
