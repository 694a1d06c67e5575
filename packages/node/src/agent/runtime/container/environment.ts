/** A container's variables. They reach neither podman's command line nor its own environment, where PATH or LD_PRELOAD would act on the node. */
import { appendFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { textIn } from "../../telemetry/reading.ts";
import type { Inputs, Task } from "../runtime.ts";
import { tolerate } from "../tool.ts";
import { containerName, podman } from "./podman.ts";

/** podman reads lines of up to 64 KiB. */
const lineBytesMax = 60_000;

const secretList = ({ folder }: Task): string => join(folder, "podman-secrets");

/** Writes them to `file`. A value that does not fit one line becomes a secret of podman. */
export async function environmentOptions(task: Task, { environment }: Inputs, file: string): Promise<readonly string[]> {
  await removeSecrets(task);
  const [options, lines] = [[`--env-file=${file}`], [] as string[]];
  for (const [name, value] of Object.entries(environment)) {
    if (!/^[A-Za-z_]\w*$/.test(name)) throw new Error(`${name} cannot name a variable; use letters, digits and _`);
    if (value.includes("\0")) throw new Error(`the variable ${name} holds a zero byte; pass it as a file`);
    if (!/[\r\n]/.test(value) && Buffer.byteLength(value) <= lineBytesMax) {
      lines.push(`${name}=${value}\n`);
      continue;
    }
    // A secret's name has at most 64 characters.
    const secret = `aether-${containerName(task).slice(-15)}-${options.length}`;
    await appendFile(secretList(task), `${secret}\n`);
    await writeFile(file, value, { mode: 0o600 });
    await podman("secret", "create", secret, file);
    options.push(`--secret=${secret},type=env,target=${name}`);
  }
  await writeFile(file, lines.join(""), { mode: 0o600 });
  return options;
}

export async function removeSecrets(task: Task): Promise<void> {
  const secrets = textIn(secretList(task)).match(/\S+/g);
  if (secrets === null) return;
  await podman("secret", "rm", ...secrets).catch(tolerate(/no such secret/));
  await rm(secretList(task), { force: true });
}
