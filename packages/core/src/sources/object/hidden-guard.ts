/** Refuses to store the mark that stands for a hidden value, so that a viewer's export cannot replace the values that it lacks. */
import { reject, type Decision } from "../../kernel/command.ts";
import type { Proposal } from "../../kernel/guard.ts";
import { mapPrivateFields } from "../../kernel/private-fields.ts";
import { isHidden } from "../../workloads/spec/hidden-values.ts";

export function guardHiddenValues({ decision, registry }: Proposal): Decision {
  for (const event of decision.events) {
    const schema = registry.event(event.type)?.payload?.();
    if (schema === undefined) continue;
    const keys: string[] = [];
    mapPrivateFields(schema, event, (value, _privacy, path) => {
      if (isHidden(value)) keys.push(path.replace(/^.*?\.spec\.(?:template\.)?/, ""));
      return value;
    });
    if (keys.length > 0)
      return reject(
        "invalid",
        `${event.id} has no value for ${keys.slice(0, 8).join(", ")}: a viewer's export says (hidden) there`,
        "write the values into the file, or have an operator export it",
      );
  }
  return decision;
}
