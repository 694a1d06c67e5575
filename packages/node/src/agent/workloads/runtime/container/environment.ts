/** A container's variables. They reach neither podman's command line nor its own environment, where PATH or LD_PRELOAD would act on the node. */
import { appendFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { removeTree } from "../remove-tree.ts";
import type { Inputs, Task } from "../runtime.ts";
import { runTool, tolerateIf } from "../tool.ts";
import { containerName, podman } from "./podman.ts";

/** podman reads lines of up to 64 KiB. */
const lineBytesMax = 60_000;
/** podman makes one secret in a call, and a service may have hundreds. */
const creationsAtOnce = 4;

const secretList = ({ folder }: Task): string => join(folder, "podman-secrets");

export const isSecret = ({ template }: Task, name: string): boolean =>
  template.environment[name]?.includes("${secrets:") === true;
export const hasSecretVariables = (task: Task): boolean =>
  Object.keys(task.template.environment).some((name) => isSecret(task, name));

export function checkVariable(name: string, value: string): void {
  if (!/^[A-Za-z_][\w.-]*$/.test(name)) throw new Error(`${name} cannot name a variable; use letters, digits and _`);
  if (value.includes("\0")) throw new Error(`the variable ${name} holds a zero byte; pass it as a file`);
}

/**
 * Writes them to `file`, which is in memory. podman copies that file into its database. So a secret, and a value that does not fit one line,
 * becomes a secret of podman, whose driver reads it from beside `file` at each use.
 */
export async function environmentOptions(task: Task, { environment }: Inputs, file: string): Promise<readonly string[]> {
  await removeSecrets(task);
  const options = [`--env-file=${file}`];
  const lines: string[] = [];
  const creations: (readonly string[])[] = [];
  for (const [name, value] of Object.entries(environment)) {
    checkVariable(name, value);
    // podman takes no empty secret.
    if (value === "" || (!isSecret(task, name) && !/[\r\n]/.test(value) && Buffer.byteLength(value) <= lineBytesMax)) {
      lines.push(`${name}=${value}\n`);
      continue;
    }
    // A secret's name has at most 64 characters.
    const secret = `aether-${containerName(task).slice(-15)}-${options.length}`;
    const source = `${file}.${options.length}`;
    await appendFile(secretList(task), `${secret}\n`);
    await writeFile(source, value, { mode: 0o600 });
    const driver = [`lookup=cat ${source}`, "store=true", "delete=true", "list=true"].map((each) => `--driver-opts=${each}`);
    creations.push(["secret", "create", "--driver=shell", ...driver, secret, source]);
    options.push(`--secret=${secret},type=env,target=${name}`);
  }
  for (let at = 0; at < creations.length; at += creationsAtOnce) {
    const batch = creations.slice(at, at + creationsAtOnce).map((words) => podman(...words));
    // After a failure the caller removes the secrets, which must not meet one that is still being made.
    await Promise.allSettled(batch);
    await Promise.all(batch);
  }
  await writeFile(file, lines.join(""), { mode: 0o600 });
  return options;
}

/**
 * For a container that is created and not started. podman writes all variables into the OCI bundle, at the start and for each exec,
 * and has no option for the bundle's place. So a link leads from there to `inMemory`.
 */
export async function moveBundle(task: Pick<Task, "id" | "folder">, inMemory: string): Promise<void> {
  const bundle = await podman("container", "inspect", "--format={{.StaticDir}}", containerName(task));
  await removeTree(inMemory);
  await runTool("mv", ["-T", "--", bundle, inMemory]);
  await symlink(inMemory, bundle);
}

export async function removeSecrets(task: Task): Promise<void> {
  const secrets = textIn(secretList(task)).match(/\S+/g);
  if (secrets === null) return;
  const areGone = async (): Promise<boolean> =>
    (await podman("secret", "ls", "--format={{.Name}}")).split("\n").every((name) => !secrets.includes(name));
  await podman("secret", "rm", ...secrets).catch(tolerateIf(areGone));
  await rm(secretList(task), { force: true });
}
