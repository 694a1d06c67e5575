/** A variable that this computer lacks keeps the cluster's secret of its name, as on a new computer without the project's `.env`. */
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import type { Computer } from "@aether/node/internal/delivery/compose/read/computer";
import { readHeading, type Request } from "@aether/node/internal/delivery/compose/read/project";
import { findSecretVariables, standsIn } from "@aether/node/internal/delivery/compose/secret-variables";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { ownTenant } from "../../base/pki/person.ts";
import { orRefuse } from "./load.ts";

interface SecretSources {
  readonly connection: Connection | undefined;
  /** The secrets that a commit would set. */
  readonly ofSops?: readonly string[];
  /** Where it is not the project's own name. */
  readonly application: string | undefined;
}

export async function readSecretVariables(
  request: Request,
  computer: Computer,
  { connection, ofSops = [], application }: SecretSources,
): Promise<Computer["env"]> {
  const heading = orRefuse(() => readHeading(request, computer));
  const tenant = heading.tenant ?? (connection && (await ownTenant(connection.context)));
  const stored = connection === undefined ? [] : (await clientOf(connection.api).secrets.list({ query: { tenant } })).secrets;
  const withoutTenant = (path: string): string => path.replace(inTenant("", tenant), "");
  const kept = stored
    .filter(({ name, state, project }) => state !== "removed" && standsIn(name, project !== undefined))
    .map(({ name }) => withoutTenant(name));
  const names = { ofSops: ofSops.map(withoutTenant), ofCluster: kept };
  return findSecretVariables(heading, names, application);
}
