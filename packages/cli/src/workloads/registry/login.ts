/** Logins that `podman login` and `docker login` have stored: containers-auth.json(5). */
import { homedir } from "node:os";
import { join } from "node:path";
import { canonicalHost } from "@aether/core/internal/workloads/secret/registry-login";
import type { Login } from "@aether/node/internal/workloads/registry/client";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { dockerHub, type ImageReference } from "@aether/node/internal/workloads/registry/reference";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readTextIfThere } from "../../base/terminal/text-file.ts";

interface AuthFile {
  readonly auths?: Readonly<Record<string, { readonly auth?: unknown } | null>>;
  readonly credHelpers?: Readonly<Record<string, unknown>>;
  readonly credsStore?: unknown;
}

/** The first file with a login wins, and within it the longest matching path. */
export async function findLogin({ host, repository }: ImageReference, env: NodeJS.ProcessEnv): Promise<Login | null> {
  for (const source of authFiles(env)) {
    const { auths, credHelpers, credsStore } = await readAuthFile(source);
    const [entry] = Object.entries(auths ?? {})
      .filter(([key]) => `${host}/${repository}/`.startsWith(`${scopeOf(key)}/`))
      .toSorted(([a], [b]) => scopeOf(b).length - scopeOf(a).length);
    const auth = entry?.[1]?.auth;
    const helper = credHelpers?.[host] ?? (entry === undefined || auth ? undefined : credsStore);
    if (typeof helper === "string") return askHelper(`docker-credential-${helper}`, host, env);
    if (typeof auth === "string" && auth !== "") return { basic: Buffer.from(auth, "base64").toString("base64"), source };
  }
  return null;
}

function authFiles(env: NodeJS.ProcessEnv): readonly string[] {
  const { REGISTRY_AUTH_FILE, XDG_RUNTIME_DIR, XDG_CONFIG_HOME, DOCKER_CONFIG, HOME = homedir() } = env;
  if (REGISTRY_AUTH_FILE) return [REGISTRY_AUTH_FILE];
  const ofRoot = process.getuid?.() === 0 ? ["/run/containers/0/auth.json"] : [];
  return [
    ...(XDG_RUNTIME_DIR ? [join(XDG_RUNTIME_DIR, "containers/auth.json")] : ofRoot),
    join(XDG_CONFIG_HOME || join(HOME, ".config"), "containers/auth.json"),
    join(DOCKER_CONFIG || join(HOME, ".docker"), "config.json"),
  ];
}

/** A key that is a URL stands for its whole host. */
const scopeOf = (key: string): string => canonicalHost(key.replace(/^https?:\/\/([^/]*).*/, "$1"));

async function readAuthFile(path: string): Promise<AuthFile> {
  const text = await readTextIfThere(path, { what: "the registry logins in", code: exit.failed });
  try {
    return (JSON.parse(text?.trim() || "{}") as AuthFile | null) ?? {};
  } catch {
    throw new Failure(exit.failed, `${path} is not JSON`, "delete it, and log in to the registry again");
  }
}

async function askHelper(program: string, host: string, env: NodeJS.ProcessEnv): Promise<Login | null> {
  const server = host === dockerHub ? `https://index.${dockerHub}/v1/` : host;
  // A helper that exits before it has read its input causes EPIPE. Its exit code gives the real reason.
  const { error, stdout } = await runToEnd(program, ["get"], { env, timeout: 60_000 }, (stdin) =>
    stdin.on("error", () => {}).end(server),
  );
  if (error !== null && stdout.includes("credentials not found")) return null;
  const answer = error === null ? parseJson(stdout) : undefined;
  if (!isRecord(answer))
    throw new Failure(exit.failed, `${program} gave no login for ${host}`, "check that it is installed, and log in again");
  return { basic: Buffer.from(`${String(answer["Username"])}:${String(answer["Secret"])}`).toString("base64"), source: program };
}
