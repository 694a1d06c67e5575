/** Runs apt and dpkg, as apt-get(8), apt.conf(5) and dpkg(1) describe them, so that they never prompt for an answer. */
import { chmod, mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { listFolder } from "@aether/system/internal/durable-file";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { commandEnvironment } from "../detached.ts";
import type { Call, Command, DriverHost } from "../driver.ts";

export interface InstalledPackage {
  /** With ":architecture" for a foreign one. */
  readonly name: string;
  readonly version: string;
  readonly isHeld: boolean;
  /** dpkg's word: "installed", "unpacked", "half-configured", … */
  readonly state: string;
}

export interface Outcome {
  readonly isOk: boolean;
  readonly output: string;
}

/**
 * Aether's own package lists and downloads. With apt's, the daily `apt-get update` and `clean` would change or delete what was staged
 * before its window comes. They are not in the agent's folder, which the user `_apt` cannot enter.
 */
export const cacheFolder = "var/cache/aether-apt";
const lockPollMs = 2_000;
const locked = /^E: Could not get lock |^dpkg: error: .* locked by another process/m;
const proxies = ["http_proxy", "https_proxy", "no_proxy"];

const quiet = {
  DEBIAN_FRONTEND: "noninteractive",
  APT_LISTCHANGES_FRONTEND: "none",
  APT_LISTBUGS_FRONTEND: "none",
  UCF_FORCE_CONFFOLD: "1",
  // needrestart would restart the unit that holds the workloads, and a member outside its turn.
  NEEDRESTART_MODE: "l",
  NEEDRESTART_SUSPEND: "1",
};

/** With the agent's proxies. */
export function aptEnvironment(): Readonly<Record<string, string>> {
  const proxy = Object.entries(process.env).filter(([name]) => proxies.includes(name)) as [string, string][];
  return { ...quiet, ...Object.fromEntries(proxy) };
}

export class Apt {
  readonly #host: DriverHost;
  readonly #cache: string;
  readonly #dpkgOptions: readonly string[];
  readonly #environment: Readonly<Record<string, string>>;
  #architecture: string | undefined;

  /** A `host.root` other than / is a folder that stands for the host in tests. apt and dpkg are then confined to it. */
  static async open(host: DriverHost): Promise<Apt> {
    if (host.root === "/") return new Apt(host, [], {});
    // Only a file that is read first keeps apt from the configuration, and the hooks, of the real root.
    const file = join(host.folder, "apt.conf");
    await writeFile(file, `Dir "${host.root}/";\nDir::State::status "${host.root}/var/lib/dpkg/status";\n`);
    const options = [`--root=${host.root}`, `--log=${host.root}/dpkg.log`, "--force-script-chrootless", "--force-not-root"];
    return new Apt(host, options, { APT_CONFIG: file });
  }

  private constructor(host: DriverHost, dpkgOptions: readonly string[], environment: Readonly<Record<string, string>>) {
    this.#host = host;
    this.#cache = join(host.root, cacheFolder);
    // A configuration file that was changed on the host stays as it is.
    this.#dpkgOptions = [...dpkgOptions, "--force-confdef", "--force-confold"];
    this.#environment = { ...aptEnvironment(), ...environment };
  }

  /** By "name:architecture", and the host's own architecture also by "name". */
  async listInstalled(): Promise<ReadonlyMap<string, InstalledPackage>> {
    this.#architecture ??= (await this.#query(["dpkg", "--print-architecture"])).output.trim();
    const format = "--showformat=${Package} ${Architecture} ${Status} ${Version}\\n";
    const { isOk, output } = await this.#query([
      "dpkg-query",
      `--admindir=${join(this.#host.root, "var/lib/dpkg")}`,
      "--show",
      format,
    ]);
    if (!isOk) throw new Error(`dpkg cannot list the packages: ${output.trim().split("\n").slice(-3).join(" ")}`);
    const packages = new Map<string, InstalledPackage>();
    for (const [name = "", architecture, wish, , state = "", version = ""] of output.split("\n").map((line) => line.split(" "))) {
      if (state === "" || state === "not-installed" || state === "config-files") continue;
      const isOwn = architecture === "all" || architecture === this.#architecture;
      const found = { name: isOwn ? name : `${name}:${architecture}`, version, isHeld: wish === "hold", state };
      packages.set(found.name, found);
      if (isOwn) packages.set(`${name}:${this.#architecture}`, found);
    }
    return packages;
  }

  async update(signal: AbortSignal): Promise<Outcome> {
    for (const folder of ["", "lists", "archives"].map((name) => join(this.#cache, name))) {
      await mkdir(folder, { recursive: true });
      await chmod(folder, 0o755);
    }
    return this.#runDetached(this.#aptGet("update", ["-o", "Acquire::Languages=none"]), signal, "apt-update");
  }

  /** What `install` would do, and what it would fetch. Here and below, `words` are arguments of `apt-get install`. */
  simulate = (words: readonly string[]): Promise<Outcome> => this.#query(this.#aptGet("install", ["--simulate", ...words]));
  listDownloads = (words: readonly string[]): Promise<Outcome> =>
    this.#query(this.#aptGet("install", ["--print-uris", ...words]));

  /** Without dpkg's lock: it writes only Aether's own cache, and must not hold up, or wait for, the host's other work. */
  download(words: readonly string[], signal: AbortSignal): Promise<Outcome> {
    return this.#runDetached(
      this.#aptGet("install", ["--download-only", "-o", "Debug::NoLocking=true", ...words]),
      signal,
      "apt-download",
    );
  }

  /** Finishes what an interrupted dpkg has left. apt refuses to work before that. */
  configurePending = (call: Call, untilMs: number): Promise<Outcome> =>
    this.#change(["dpkg", ...this.#dpkgOptions, "--configure", "--pending"], call, untilMs);

  install = (words: readonly string[], call: Call, untilMs: number): Promise<Outcome> =>
    this.#change(this.#aptGet("install", words), call, untilMs);

  async mark(verb: "hold" | "unhold", names: readonly string[], call: Call, untilMs: number): Promise<Outcome> {
    return names.length === 0
      ? { isOk: true, output: "" }
      : this.#change(["apt-mark", ...this.#options(), verb, ...names], call, untilMs);
  }

  async dropDownloads(): Promise<void> {
    const archives = join(this.#cache, "archives");
    for (const name of await listFolder(archives)) if (name.endsWith(".deb")) await rm(join(archives, name), { force: true });
  }

  /**
   * Runs a command that needs dpkg's lock, and repeats it while another program has the lock, until `untilMs` of `performance.now()`. It
   * waits here and not in apt, so that a cancelled rollout leaves no apt that is still going to install.
   */
  async #change(words: Command["words"], { signal, waits }: Call, untilMs: number): Promise<Outcome> {
    for (;;) {
      const outcome = await this.#runDetached(words, signal, "dpkg");
      if (outcome.isOk || !locked.test(outcome.output)) return outcome;
      if (performance.now() >= untilMs) throw new Error("another program has held dpkg's lock for all of confirm_within");
      waits?.("another program holds dpkg's lock");
      await sleep(lockPollMs, undefined, { signal });
    }
  }

  /** Runs a command that outlives the agent. While one of this `name` still runs, it waits for that one and starts nothing. */
  async #runDetached(words: Command["words"], signal: AbortSignal, name: string): Promise<Outcome> {
    const { code, output } = await this.#host.runDetached(name, { words, environment: this.#environment }, signal);
    return { isOk: code === 0, output };
  }

  /** Runs a command that changes nothing, as a plain child process. */
  async #query([program, ...words]: Command["words"]): Promise<Outcome> {
    const env = commandEnvironment(this.#environment);
    const { error, stdout, stderr } = await runToEnd(program, words, { timeout: 300_000, env, maxBuffer: 32 * 2 ** 20 });
    return error === null ? { isOk: true, output: stdout } : { isOk: false, output: `${stdout}${stderr || error.message}` };
  }

  #aptGet(verb: string, words: readonly string[]): Command["words"] {
    return ["apt-get", "--quiet", "--yes", ...this.#options(), verb, ...words];
  }

  #options(): readonly string[] {
    return [
      `Dir::Cache=${this.#cache}`,
      `Dir::Cache::archives=${this.#cache}/archives`,
      `Dir::State::lists=${this.#cache}/lists`,
      // Else a name that no package has is taken for a regular expression.
      "APT::Cmd::Pattern-Only=true",
      "Acquire::Retries=3",
      "Dpkg::Use-Pty=false",
      ...this.#dpkgOptions.map((option) => `DPkg::Options::=${option}`),
    ].flatMap((option) => ["-o", option]);
  }
}

/** The lines of apt's and dpkg's output that name the cause. */
export function causeIn({ output }: Outcome): string {
  const causes =
    output.match(/^(?:E: |W: Failed|dpkg: error).*(?:\n .*)?|^ \S+ : .*(?:\n {4,}\S.*)*/gm) ??
    output.trim().split("\n").slice(-1);
  return (
    causes
      .slice(0, 3)
      .join("; ")
      .replaceAll(/\s+/g, " ")
      .replaceAll(/\b[EW]: /g, "")
      .trim() || "it was killed"
  );
}
