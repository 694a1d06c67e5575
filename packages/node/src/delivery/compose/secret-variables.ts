/**
 * The variable NAME may be the secret PROJECT/NAME. Its value is then the reference to that secret. So no conversion needs a
 * key, and none can copy a secret into a spec.
 */
import { isPasswordName } from "@aether/core/internal/workloads/spec/passwords";
import { applicationName } from "./convert/blueprint.ts";
import { secretName } from "./convert/conversion.ts";
import type { Computer } from "./read/computer.ts";
import type { readHeading } from "./read/project.ts";

/** Without a tenant's prefix. */
export interface SecretNames {
  readonly ofSops: readonly string[];
  /** Those that `standsIn`. */
  readonly ofCluster: readonly string[];
}

/**
 * A value that deployments have taken from the project must end when the project drops it, as under Compose. A password stays all the same,
 * because a default in its place would lock the service out or open it, and people keep passwords off their computers.
 */
export const standsIn = (name: string, isOfProject: boolean): boolean =>
  !isOfProject || isPasswordName(name.slice(name.lastIndexOf("/") + 1));

/** SOPS wins over `.env`, and `.env` over the cluster: a password in `.env` becomes that very secret, and could never change otherwise. */
export function findSecretVariables(
  heading: ReturnType<typeof readHeading>,
  { ofSops, ofCluster }: SecretNames,
  application = applicationName(heading),
): Computer["env"] {
  const folder = secretName(application, "");
  const names = [...ofCluster.filter((name) => !heading.variables[name.slice(folder.length)]), ...ofSops];
  const own = names.filter((name) => name.startsWith(folder) && !name.startsWith(`${folder}COMPOSE_`));
  return Object.fromEntries(own.map((name) => [name.slice(folder.length), `\${secrets:${name}}`]));
}
