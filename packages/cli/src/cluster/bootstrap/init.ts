/** `aether cluster init`: a commented cluster file, and how to go on from it. */
import { existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { basename, dirname, extname, resolve } from "node:path";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { clusterName, type Provider } from "@aether/core/internal/kernel/grammar";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { errnoOf } from "@aether/system/internal/durable-file";
import { fileDefault } from "../../base/home/home.ts";
import { parseHostEntry } from "../hosts/placement.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { machineFault } from "../../base/terminal/machine-fault.ts";

export const run: Run = async (call, shell) => {
  const file = call.args["file"] ?? fileDefault;
  const hosts = [...new Set(call.texts("host"))].map(parseHostEntry);
  const twice = hosts.find(({ address }, at) =>
    hosts.slice(0, at).some((one) => one.address.toLowerCase() === address.toLowerCase()),
  );
  if (twice !== undefined) throw usage(`--host names ${twice.address} twice`, "a machine has one entry and one node");
  const provider = (call.text("provider") ?? (hosts.length === 0 ? "local" : "hosts")) as Provider;
  if (hosts.length > 0 && provider !== "hosts")
    throw usage(`--host has no meaning for provider ${provider}`, "leave out --provider");
  const name = call.text("name") ?? nameFrom(file) ?? (provider === "local" ? "dev" : "production");
  if (!clusterName.pattern.test(name)) {
    throw usage(`--name ${JSON.stringify(name)} is no name for a cluster`, `${clusterName.expected}: --name staging`);
  }
  await writeNew(file, clusterFileTemplate({ provider, name, hosts }));
  const edit =
    provider === "hosts" && hosts.length === 0
      ? [`\${EDITOR:-vi} ${shellWord(file)}     # put your machines into [[hosts]]`]
      : [];
  const next = [...edit, ...nextCommands(file, provider)];
  printResult(
    call,
    shell,
    { file: resolve(file), name, provider, next },
    [`wrote ${file}: a cluster ${name}, provider ${provider}`, "next:", ...next.map((line) => `  ${line}`)].join("\n"),
  );
  return exit.done;
};

/** The cluster file of the current folder; where there is none, one for processes on this computer is written. */
export async function clusterFileHere(shell: Shell): Promise<string> {
  if (!existsSync(fileDefault)) {
    await writeNew(fileDefault, clusterFileTemplate({ provider: "local", name: "dev" }));
    shell.err(`wrote ${fileDefault}: a cluster dev on this computer\n`);
  }
  return fileDefault;
}

/** staging.toml is the file of staging. */
function nameFrom(file: string): string | null {
  const stem = basename(file, extname(file));
  return stem !== "cluster" && clusterName.pattern.test(stem) ? stem : null;
}

async function writeNew(file: string, text: string): Promise<void> {
  try {
    const made = await open(file, "wx", 0o644);
    try {
      await made.writeFile(text);
    } finally {
      await made.close();
    }
  } catch (error) {
    if (errnoOf(error) === "EEXIST") {
      throw new Failure(exit.rejected, `${file} exists already and was not changed`, "name another: aether cluster init FILE");
    }
    if (errnoOf(error) === "ENOENT")
      throw new Failure(
        exit.failed,
        `there is no folder ${dirname(resolve(file))}`,
        `make it: mkdir -p ${shellWord(dirname(file))}`,
      );
    throw machineFault(error) ?? error;
  }
}

const credentials: Readonly<Record<Provider, string | null>> = {
  local: null,
  hosts: null,
  hetzner: "export HCLOUD_TOKEN=…     # of the project",
  aws: "aws sts get-caller-identity     # whose credentials are found",
  gcp: "gcloud auth application-default login && export GOOGLE_CLOUD_PROJECT=…",
  azure: "export AZURE_SUBSCRIPTION_ID=… AZURE_TENANT_ID=… AZURE_CLIENT_ID=… AZURE_CLIENT_SECRET=…",
};

function nextCommands(file: string, provider: Provider): readonly string[] {
  const path = shellWord(file);
  const bootstrap = [`aether cluster bootstrap ${path} --dry-run`, `aether cluster bootstrap ${path}`];
  if (provider === "hosts") return [`aether cloud check ${path}`, ...bootstrap];
  const access = credentials[provider];
  if (access === null) return bootstrap;
  const plainBootstrap = file === fileDefault ? "aether cluster bootstrap" : `aether cluster bootstrap ${path}`;
  return [access, `${plainBootstrap}     # --dry-run shows the machines and their cost first`, "aether deploy compose.yaml"];
}
