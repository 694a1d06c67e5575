/** Runs the machine's `git` for one source. It reads no configuration of the machine, asks nobody, and runs no hook. */
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { mkdir, mkdtempDisposable, rm, writeFile } from "node:fs/promises";
import { setPriority } from "node:os";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { transportOf, type SourceSpec } from "@aether/core/internal/sources/git-source/spec";

/** The repository cannot be reached or read. It says nothing against a commit. */
export class GitFault extends Error {}

type Environment = Readonly<Record<string, string>>;

export interface GitCall {
  /** The bare repository. */
  readonly folder: string;
  readonly signal: AbortSignal;
  /** From {@link withAccess}. Without it git reaches no remote. */
  readonly access?: Environment;
  readonly withinMs?: number;
  readonly bytesMax?: number;
}

/**
 * Credentials are in the environment, because every user of the machine can read a command line. This is the variable behind `git -c`:
 * git before 2.31, as in Debian 11 and Ubuntu 20.04, ignores GIT_CONFIG_COUNT.
 */
const configured = (settings: Environment): Environment => ({
  GIT_CONFIG_PARAMETERS: Object.entries(settings)
    .map(([key, value]) => quoted(`${key}=${value}`))
    .join(" "),
});

const inherited = /^(?:PATH|(?:https?|all|no)_proxy|SSL_CERT_(?:FILE|DIR))$/i;
const settings = ["core.hooksPath=/dev/null", "gc.auto=0", "maintenance.auto=false", "fetch.unpackLimit=1", "pack.threads=1"];

/** The process leads a group, so that ending it ends its helpers too. */
export function startGit(words: readonly string[], { folder, signal, access }: GitCall): ChildProcessWithoutNullStreams {
  signal.throwIfAborted();
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => inherited.test(name))),
    HOME: folder,
    LC_ALL: "C",
    GIT_DIR: folder,
    GIT_CONFIG_NOSYSTEM: "1",
    GIT_TERMINAL_PROMPT: "0",
    GIT_ALLOW_PROTOCOL: "none",
    GIT_NO_REPLACE_OBJECTS: "1",
    // A small pack can unfold to objects of any size.
    GIT_ALLOC_LIMIT: "600m",
    ...access,
  };
  const child = spawn("git", [...settings.flatMap((each) => ["-c", each]), ...words], { env, cwd: "/", detached: true });
  const end = (): void => endGit(child);
  signal.addEventListener("abort", end);
  child.once("close", () => signal.removeEventListener("abort", end)).on("error", () => undefined);
  child.stdin.on("error", () => undefined);
  try {
    // The log shares the processor.
    if (child.pid !== undefined) setPriority(child.pid, 5);
  } catch {
    // It has ended already, or the member's own priority is lower.
  }
  return child;
}

export function endGit({ pid, exitCode, signalCode }: ChildProcessWithoutNullStreams): void {
  try {
    if (pid !== undefined && exitCode === null && signalCode === null) process.kill(-pid, "SIGKILL");
  } catch {
    // It has ended meanwhile.
  }
}

/** Resolves with its output, or with null if it ends with `noCode`, by which some commands answer no. Throws a GitFault. */
export async function runGit(words: readonly string[], call: GitCall, noCode?: number): Promise<Buffer | null> {
  const { withinMs = 30_000, bytesMax = 2 ** 20, signal } = call;
  const child = startGit(words, call);
  const chunks: Buffer[] = [];
  let bytes = 0;
  let errorOutput = "";
  let why = "";
  const giveUp = (reason: string): void => {
    why ||= reason;
    endGit(child);
  };
  const timer = setTimeout(giveUp, withinMs, `git ${words[0]} has not ended within ${withinMs / 1_000} s`);
  child.stdin.end();
  child.stdout.on("data", (chunk: Buffer) =>
    (bytes += chunk.length) > bytesMax ? giveUp(`git ${words[0]} gives more than ${bytesMax / 2 ** 20} MiB`) : chunks.push(chunk),
  );
  child.stderr.on("data", (chunk: Buffer) => (errorOutput = (errorOutput + chunk.toString()).slice(-4_000)));
  child.on("error", ({ code }: NodeJS.ErrnoException) => (why = code === "ENOENT" ? noGit : `git cannot be started (${code})`));
  const code = await new Promise<number | null>((resolve) => child.once("close", resolve));
  clearTimeout(timer);
  signal.throwIfAborted();
  if (why === "" && (code === 0 || code === noCode)) return code === 0 ? Buffer.concat(chunks) : null;
  throw new GitFault(why || explain(errorOutput));
}

const noGit = "the leader's machine has no git; install it on every member: apt-get install git, or name it in [cloud] packages";

const remedies: readonly (readonly [RegExp, string])[] = [
  [
    /ssh: (?:command )?not found/,
    "the leader's machine has no ssh; install it on every member: apt-get install openssh-client, or name it in [cloud] packages",
  ],
  [/could not read Username|Authentication failed|error: 40[13]/, "the server wants another login: check --token and --user"],
  [/Host key verification failed/, "the server's key is not among --known-hosts"],
  [/Permission denied \(/, "the server does not take --ssh-key"],
  [/Load key|invalid format/, "--ssh-key is no private key without a passphrase"],
  [/certificate|CAfile/i, "the server's certificate is not trusted; for an authority of your own give --ca"],
  [/error: 30\d/, "the server redirects, and credentials do not follow: name the new address, often with .git at its end"],
];

/**
 * The same fault gives the same text, so that it is recorded once. What the server itself says ("remote:") is left out, since it may
 * repeat a credential or change with each request.
 */
function explain(errorOutput: string): string {
  const remedy = remedies.find(([pattern]) => pattern.test(errorOutput))?.[1];
  const first = errorOutput.split(/[\r\n]+/).find((line) => /^(?:fatal|error|ssh):/.test(line) && !line.includes("remote error"));
  const text = (first ?? "git has failed").replace(/^(?:fatal|error): /, "").replace(/ after \d+ ms/, "");
  return remedy ?? text;
}

/**
 * `use` gets the environment that reaches this source's remote, and no other kind of remote. The server's keys or its authority lie
 * in `folder` meanwhile.
 */
export async function withAccess<T>(
  { url, ca, user = "aether", token, sshKey, knownHosts = "" }: SourceSpec,
  folder: string,
  lookUp: (reference: string) => Promise<string>,
  use: (access: Environment) => Promise<T>,
): Promise<T> {
  const secret = (reference: string): Promise<string> =>
    lookUp(reference).catch((error: Error) => Promise.reject(new GitFault(error.message)));
  const write = async (name: string, text: string, into = folder): Promise<string> => {
    await mkdir(into, { recursive: true, mode: 0o700 });
    // ssh refuses a key with CRLF, or without its last line feed.
    await writeFile(join(into, name), `${text.replaceAll("\r", "").trim()}\n`, { mode: 0o600 });
    return join(into, name);
  };
  try {
    if (transportOf(url) === "file") return await use({ GIT_ALLOW_PROTOCOL: "file" });
    if (transportOf(url) === "ssh") {
      // ssh takes its key only from a file. A disk would keep that file after a crash, and its blocks after any deletion.
      await using memory = await mkdtempDisposable("/dev/shm/aether-git-");
      const key = await write("key", await secret(sshKey ?? ""), memory.path);
      const hosts = await write("known_hosts", knownHosts);
      const options = [`IdentityFile="${key}"`, `UserKnownHostsFile="${hosts}"`].map((each) => each.replaceAll("%", "%%"));
      const words = [...options, ...sshOptions].map((each) => `-o ${quoted(each)}`).join(" ");
      return await use({ GIT_ALLOW_PROTOCOL: "ssh", GIT_SSH_VARIANT: "ssh", GIT_SSH_COMMAND: `ssh -F /dev/null ${words}` });
    }
    const login = token === undefined ? undefined : Buffer.from(`${user}:${(await secret(token)).trim()}`).toString("base64");
    const http = {
      "http.followRedirects": "false",
      ...(login !== undefined && { "http.extraHeader": `Authorization: Basic ${login}` }),
      ...(ca !== undefined && { "http.sslCAInfo": await write("ca.pem", ca), "http.sslCAPath": folder }),
    };
    return await use({ GIT_ALLOW_PROTOCOL: "https:http", ...configured(http) });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

const sshOptions = [
  "BatchMode=yes",
  "IdentitiesOnly=yes",
  "IdentityAgent=none",
  "StrictHostKeyChecking=yes",
  "GlobalKnownHostsFile=/dev/null",
  "UpdateHostKeys=no",
  "ConnectTimeout=15",
  "ServerAliveInterval=15",
];
