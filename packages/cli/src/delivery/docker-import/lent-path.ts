/** A path on the old host that a node may read by ssh, with a key that is made for it. The operator's own key never leaves this computer. */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { PullSource } from "@aether/core/internal/workloads/exec/routes";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Source } from "./pairs.ts";

const script = embed(import.meta.url, "./lend-path.sh");

export interface LentPath {
  readonly source: PullSource;
  readonly privateKey: string;
  readonly hostKey: string;
  /** Flushes the files. Resolves with the time before that, in seconds by the old host's clock. */
  flush(): Promise<number>;
  /** Withdraws the key. */
  close(): Promise<void>;
}

/** `address` is ssh://USER@HOST:PORT. */
export async function lendPath(env: NodeJS.ProcessEnv, address: string, { mount, file }: Source): Promise<LentPath> {
  const login = await resolveLogin(env, address);
  const { privateKey, publicKey } = await makeKey(env);
  const filled = fillScript(script, { path: mount.Source, public_key: publicKey, is_file: file !== undefined });
  const ssh = spawn("ssh", ["-T", "-o", "ServerAliveInterval=15", "--", address, `sh -c ${quoted(filled)}`], { env });
  const ended = new Promise((resolve) => ssh.on("error", resolve).on("close", resolve));
  const errors = text(ssh.stderr);
  const lines = createInterface({ input: ssh.stdout })[Symbol.asyncIterator]();
  ssh.stdin.on("error", () => undefined);

  /** A login may print other lines too. */
  async function readLine(pattern: RegExp): Promise<string> {
    for (let line = await lines.next(); line.done !== true; line = await lines.next())
      if (pattern.test(line.value)) return line.value;
    const why = printable((await errors).trim().replaceAll("\n", "; ").slice(-500));
    const hint = `the login must be root, or have sudo without a password; check: ssh ${printable(address)}`;
    throw new Failure(exit.failed, `the old host cannot offer ${printable(mount.Source)}: ${why}`, hint);
  }

  return {
    source: { ...login, ...(file !== undefined && { file }) },
    privateKey,
    hostKey: await readLine(/^(?:ssh|ecdsa)-\S+ AAAA/),
    async flush() {
      ssh.stdin.write("\n");
      return Number(await readLine(/^\d+$/));
    },
    async close() {
      ssh.stdin.end();
      await ended;
    },
  };
}

/** The node has no ~/.ssh/config, so it gets what this computer's makes of the address. */
async function resolveLogin(env: NodeJS.ProcessEnv, address: string): Promise<PullSource> {
  const settings = await runSshTool(env, "ssh", "-G", "--", address);
  const valueOf = (key: string): string => new RegExp(`^${key} (.*)$`, "im").exec(settings)?.[1] ?? "";
  const host = valueOf("hostname");
  return { host: host.includes(":") ? `[${host}]` : host, port: Number(valueOf("port")), user: valueOf("user") };
}

async function makeKey(env: NodeJS.ProcessEnv): Promise<{ readonly privateKey: string; readonly publicKey: string }> {
  const folder = mkdtempSync(join(tmpdir(), "aether-import-"));
  const key = join(folder, "key");
  try {
    await runSshTool(env, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "aether-import", "-f", key);
    return { privateKey: readFileSync(key, "utf8"), publicKey: readFileSync(`${key}.pub`, "utf8").trim() };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function runSshTool(env: NodeJS.ProcessEnv, program: string, ...words: readonly string[]): Promise<string> {
  const { error, stdout, stderr } = await runToEnd(program, words, { env, timeout: 30_000 });
  if (error === null) return stdout;
  throw new Failure(exit.failed, printable(`${program} failed: ${stderr.trim() || error.message}`), "install OpenSSH's client");
}
