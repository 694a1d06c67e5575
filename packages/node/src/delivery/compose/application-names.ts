import type { Choices } from "@aether/core/internal/delivery/blueprint/parse";
import { isName } from "@aether/core/internal/workloads/spec/keys/values";
import { applicationName } from "./convert/blueprint.ts";
import type { ApplicationNames } from "./convert/conversion.ts";
import type { Project } from "./read/project.ts";

export function nameApplication(
  project: Pick<Project, "name" | "readOverride">,
  { name: chosen, stage }: Choices,
): ApplicationNames {
  const { readOverride } = project;
  const asWritten = chosen ?? applicationName(project);
  const name = chosen ?? readOverride("stages", stage ?? readOverride("stage") ?? "", "name") ?? readOverride("name");
  // The blueprint's reader reports a name that is wrong.
  return { asWritten, name: name !== undefined && isName(name) ? name : asWritten };
}
