/** Tells whoever grants access to applications what else that opens. */
import type { Rights } from "@aether/core/internal/kernel/access-rights";
import type { PersonRole } from "@aether/core/internal/kernel/person";
import { clientOf, type Api } from "../../base/context/api.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** Prints the warnings, and returns them for the output of `-o json`. */
export async function warnOfReach(
  api: Api,
  shell: Shell,
  holder: string,
  grant: Rights & { readonly role: PersonRole },
): Promise<readonly string[]> {
  const { scope, role } = grant;
  if (scope === undefined) return [];
  const { applications, warnings: ofCluster } = await clientOf(api).operators.reach({
    query: { applications: scope.applications.join(",") },
  });
  const missing = scope.applications.filter(
    (name) => !name.endsWith("*") && applications.every(({ application }) => application !== name),
  );
  const warnings = missing.map(
    (name) => `there is no application ${name} yet, or it is a tenant's, which this access does not cover`,
  );
  for (const { application, hostAccess, shared } of role === "operator" ? applications : []) {
    if (hostAccess.length > 0)
      warnings.push(
        `${application} has access to its nodes, so ${holder} has it too, and may reach other applications by it: ${hostAccess.join("; ")}`,
      );
    if (shared.length > 0) warnings.push(`through ${application}, ${holder} can also use ${shared.join("; ")}`);
  }
  if (role === "operator") warnings.push(...ofCluster);
  for (const warning of warnings) shell.err(`warning: ${printable(warning)}\n`);
  return warnings;
}
