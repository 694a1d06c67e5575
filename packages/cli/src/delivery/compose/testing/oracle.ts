/** A project as `docker-compose config` reads it, and as Aether does, in one form. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { thisComputer } from "../computer.ts";
import { ownPathMark } from "@aether/node/internal/delivery/compose/read/long-form";
import { readProject, type Request } from "@aether/node/internal/delivery/compose/read/project";
import { toPlain } from "@aether/node/internal/delivery/compose/read/tree";

export const composeProgram = join(homedir(), ".cache/aether-compose/bin/docker-compose");
export const hasOracle = existsSync(composeProgram);

type Env = Readonly<Record<string, string>>;

export const readByCompose = (request: Request, env: Env): unknown => withoutDefaults(printConfig(request, env).services);

export function printConfig({ files, envFiles, profiles }: Request, env: Env): { readonly services: unknown } {
  const flags = [
    ...files.map((file) => `--file=${file}`),
    ...envFiles.map((file) => `--env-file=${file}`),
    ...profiles.map((name) => `--profile=${name}`),
  ];
  const options = { env: { HOME: homedir(), ...env }, encoding: "utf8", stdio: "pipe" } as const;
  // It writes each $ twice, so that its output can be read again.
  const printed = execFileSync(composeProgram, [...flags, "config", "--format=json"], options).replaceAll("$$", "$");
  return JSON.parse(printed);
}

export function readByAether(request: Request, env: Env): unknown {
  const { services } = readProject(request, thisComputer(env));
  return withoutDefaults(Object.fromEntries([...services].map(([name, service]) => [name, toPlain(service)])));
}

/** What only one of the two spells out. */
const defaults = new Set(["mode=ingress", "create_host_path=true", "dockerfile=Dockerfile", "required=true", "read_only=false"]);

/** Every value is a text, and nothing is empty. Env files are compared by their variables. */
function withoutDefaults(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutDefaults);
  if (typeof value !== "object" || value === null) return String(value);
  const entries = Object.entries(value).flatMap(([key, written]) => {
    const item = written === null || key === "env_file" || key === ownPathMark ? {} : withoutDefaults(written);
    return (typeof item === "string" ? defaults.has(`${key}=${item}`) : Object.keys(item as object).length === 0)
      ? []
      : [[key, item]];
  });
  return Object.fromEntries(entries);
}
