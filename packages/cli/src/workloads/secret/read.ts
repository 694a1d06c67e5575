/** `aether secret get|env`. */
import { isUtf8 } from "node:buffer";
import { EnvFiles } from "@aether/core/internal/workloads/file/env-file";
import { formatVariable } from "@aether/core/internal/workloads/file/env-lines";
import { otherVariablesName, projectFolder } from "@aether/core/internal/workloads/secret/names";
import type { SecretListed } from "@aether/core/internal/workloads/secret/routes";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { clientOf, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { requireFeature } from "../../base/context/require-feature-level.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { parseSecretPath } from "./show.ts";

export const get: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const name = parseSecretPath(call);
    const [secret] = await readSecrets(api, [name]);
    const value = secret?.value ?? Buffer.alloc(0);
    const text = isUtf8(value) ? value.toString() : undefined;
    if (call.output === "json") printResult(call, shell, { name, text, base64: value.toString("base64") }, "");
    else if (!shell.outIsTerminal) process.stdout.write(value);
    else if (text === undefined)
      throw usage(`the secret ${name} is no text`, `write it to a file: aether secret get ${name} > FILE`);
    else shell.out(`${text.replace(/\n$/, "").split("\n").map(printable).join("\n")}\n`);
  });

export const env: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const application = call.arg("application");
    const service = call.text("service");
    const tenant = call.text("tenant");
    const prefix = projectFolder(application) + (service === undefined ? "" : `${service}.`);
    // A tenant's people get the names without their prefix.
    const variableOf = (name: string) =>
      [prefix, inTenant(prefix, tenant)].flatMap((each) => (name.startsWith(each) ? name.slice(each.length) : []))[0];
    const { secrets } = await clientOf(api).secrets.list({ query: { tenant } });
    const all = secrets.filter((secret) => {
      const variable = variableOf(secret.name);
      if (variable === undefined || isOwnKey(variable, secret)) return false;
      return variable === otherVariablesName || isVariable(variable, service);
    });
    // While the project runs, a value that nothing uses is only kept for a rollback.
    const isRunning = all.some(({ usedBy }) => usedBy.length > 0);
    const own = all.filter(({ name, usedBy }) => !isRunning || usedBy.length > 0 || variableOf(name) === otherVariablesName);
    if (own.length === 0)
      throw new Failure(
        exit.notFound,
        printable(
          `the cluster has no values from ${service === undefined ? "a .env" : `an env_file of ${service}`} for ${application}`,
        ),
        "check the name in aether app list; only a Compose project has them, and a blueprint's are in: aether export application/NAME",
      );
    const variables: Record<string, string> = {};
    const others = new EnvFiles({}, "compose");
    for (const { name, value } of await readSecrets(
      api,
      own.map((secret) => secret.name),
    )) {
      const variable = variableOf(name) ?? "";
      if (variable === otherVariablesName) others.read(value.toString());
      // A workload gets the text without its last line break too.
      else if (isUtf8(value)) variables[variable] = value.toString().replace(/\r?\n$/, "");
    }
    Object.assign(variables, others.plainVariables);
    const lines = Object.entries(variables).map(([name, value]) => formatVariable(name, value));
    printResult(call, shell, { variables }, lines.toSorted().join("").trimEnd());
  });

/** In a project's folder, a name with a dot is a service's. Behind a service's name, these endings mark only a part of a value. */
const isVariable = (name: string, service: string | undefined): boolean =>
  service === undefined ? /^[A-Za-z_]\w*$/.test(name) : !/\.(?:password|part|\d+)$/.test(name);

/** A secret that was set by hand for a route or a repository, such as `shop/backup`, was never in `.env`. A name in capitals may have been. */
export function isOwnKey(variable: string, { usedBy, project }: Pick<SecretListed, "usedBy" | "project">): boolean {
  if (project !== undefined || variable === variable.toUpperCase()) return false;
  return usedBy.length > 0 && !usedBy.some((user) => user.startsWith("workload "));
}

async function readSecrets(api: Api, names: readonly string[]) {
  await requireFeature(api, "secretReads", "reading a secret");
  const { secrets } = await clientOf(api).secrets.read({ body: { names }, timeoutMs: 60_000 });
  return secrets.map(({ name, base64 }) => ({ name, value: Buffer.from(base64, "base64") }));
}
