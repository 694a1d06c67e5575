/** A variable that this computer lacks keeps the cluster's secret of its name, as on a new computer without the project's `.env`. */
import type { Choices } from "@aether/core/internal/delivery/blueprint/parse";
import { nameApplication } from "@aether/node/internal/delivery/compose/application-names";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import type { Computer } from "@aether/node/internal/delivery/compose/read/computer";
import { readHeading, type Request } from "@aether/node/internal/delivery/compose/read/project";
import { findSecretVariables } from "@aether/node/internal/delivery/compose/secret-variables";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { ownTenant } from "../../base/pki/person.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { orRefuse } from "./load.ts";

interface SecretSources {
  readonly connection: Connection | undefined;
  /** The secrets that a commit would set. */
  readonly ofSops?: readonly string[];
  readonly choices: Choices;
}

const namedMax = 5;

export async function readSecretVariables(
  request: Request,
  computer: Computer,
  shell: Pick<Shell, "err">,
  { connection, ofSops = [], choices }: SecretSources,
): Promise<Computer["env"]> {
  const heading = orRefuse(() => readHeading(request, computer));
  const tenant = heading.tenant ?? (connection && (await ownTenant(connection.context)));
  const stored = connection === undefined ? [] : (await clientOf(connection.api).secrets.list({ query: { tenant } })).secrets;
  const withoutTenant = (path: string): string => path.replace(inTenant("", tenant), "");
  const kept = stored
    .filter(({ state }) => state !== "removed")
    .map(({ name, project, usedBy }) => ({
      name: withoutTenant(name),
      isOfProject: project !== undefined,
      isUsed: usedBy.length > 0,
    }));
  const names = { ofSops: ofSops.map(withoutTenant), ofCluster: kept };
  const application = orRefuse(() => nameApplication(heading, choices));
  const { variables, ofMissingFile } = findSecretVariables(heading, names, application);
  if (ofMissingFile.length > 0)
    shell.err(
      `note: there is no .env here, so the cluster's values hold for ${someOf(ofMissingFile, namedMax)}; ` +
        `to get the file back: aether secret env ${application.name}; to drop them, make an empty one\n`,
    );
  return variables;
}
