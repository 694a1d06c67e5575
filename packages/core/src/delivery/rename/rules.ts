/** `aether app rename`: a rename at once. One that a blueprint asks for is in blueprint-renames.ts. */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { sees } from "../../kernel/tenancy.ts";
import { scopedNameOf } from "../../workloads/names/names.ts";
import { services } from "../application/state.ts";
import { RenameApplication, RenameService } from "./commands.ts";
import { renameApplication, renamePart, type Rename } from "./plan.ts";

export const renameRules = [
  RenameApplication.decidedBy((world, { id, to }, context) => {
    const row = world.by(services, "application", id)[0]?.row;
    if (row === undefined || !sees(context.actor, row.tenant))
      return reject("not_found", `there is no application ${id}`, "see: aether app list");
    const refusal = actorRefusal(world, context);
    return refusal ?? toDecision(renameApplication(world, { name: id, tenant: row.tenant }, to));
  }),
  RenameService.decidedBy((world, { id, to }, context) => {
    const part = scopedNameOf(world, id);
    if (part === undefined || !sees(context.actor, part.tenant))
      return reject(
        "not_found",
        `there is no service or job ${id}`,
        "only applications and their parts are renamed; see: aether app list",
      );
    const refusal = actorRefusal(world, context);
    return refusal ?? toDecision(renamePart(world, { name: part.application, tenant: part.tenant }, part.name, to));
  }),
];

const toDecision = (rename: Rename | Rejection): Decision =>
  "rejected" in rename ? rename : { events: rename.events, answer: { renamed: rename.renamed } };
