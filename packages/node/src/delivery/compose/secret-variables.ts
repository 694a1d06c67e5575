/**
 * The variable NAME may be the secret PROJECT/NAME. Its value is then the reference to that secret. So no conversion needs a
 * key, and none can copy a secret into a spec.
 */
import { otherVariablesName } from "@aether/core/internal/workloads/secret/names";
import { isPasswordName } from "@aether/core/internal/workloads/spec/passwords";
import { secretName, type ApplicationNames } from "./convert/conversion.ts";
import type { Computer } from "./read/computer.ts";
import type { readHeading } from "./read/project.ts";

export interface ClusterSecret {
  readonly name: string;
  /** A deployment has taken the value from the project. */
  readonly isOfProject: boolean;
  readonly isUsed: boolean;
}

/** Without a tenant's prefix. */
export interface SecretNames {
  readonly ofSops: readonly string[];
  readonly ofCluster: readonly ClusterSecret[];
}

export interface SecretVariables {
  readonly variables: Computer["env"];
  /** Those that stand in only because the project's `.env` is not here. */
  readonly ofMissingFile: readonly string[];
}

/**
 * SOPS wins over `.env`, and `.env` over the cluster: a password in `.env` becomes that very secret, and could never change otherwise.
 *
 * A value that came from the project ends when the project drops it, as under Compose. It stays in two cases:
 *
 * - It is named like a password. A default in its place would lock a service out or open it, and people keep passwords off their computers.
 * - The application was deployed with a `.env`, and here is none, as in a checkout or on a new computer. A stage has its own such values.
 */
export function findSecretVariables(
  heading: ReturnType<typeof readHeading>,
  { ofSops, ofCluster }: SecretNames,
  application: ApplicationNames,
): SecretVariables {
  const ownFolder = secretName(application.name, "");
  const folders = [secretName(application.asWritten, ""), ownFolder];
  const variableOf = (name: string): string => name.slice(name.indexOf("/") + 1);
  // What an upgrade has sealed lies in a folder of its own.
  const isVariable = (name: string): boolean =>
    folders.some((folder) => name.startsWith(folder)) && !/^COMPOSE_|\//.test(variableOf(name));
  const isOwn = (name: string): boolean => name.startsWith(ownFolder);
  const unset = ofCluster.filter(({ name }) => isVariable(name) && !heading.variables[variableOf(name)]);
  const { lasting = [], ofProject = [] } = Object.groupBy(unset, ({ name, isOfProject }) =>
    isOfProject && !isPasswordName(variableOf(name)) ? "ofProject" : "lasting",
  );
  const lacksFile = !heading.hasEnvFile && ofCluster.some(({ name }) => name === ownFolder + otherVariablesName);
  const ofFile = ofProject.filter(({ name, isUsed }) => lacksFile && isUsed && isOwn(name) && !variableOf(name).includes("."));
  // Of two secrets for one variable, the later one counts.
  const stored = [...lasting, ...ofFile].map(({ name }) => name).toSorted((a, b) => Number(isOwn(a)) - Number(isOwn(b)));
  const names = [...stored, ...ofSops.filter(isVariable)];
  return {
    variables: Object.fromEntries(names.map((name) => [variableOf(name), `\${secrets:${name}}`])),
    ofMissingFile: ofFile.map(({ name }) => variableOf(name)),
  };
}
