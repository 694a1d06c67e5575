/** A folder with specs, in which roles are built in this process, with a launcher of a few bytes. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { verifiedContent } from "@aether/node/internal/host/role-bundle/verified";
import { onTestFinished } from "vitest";
import { processShell } from "../../../base/terminal/shell.ts";
import { main } from "../../../main.ts";
import { withBundle } from "../../archive/with-bundle.ts";
import { buildRoles, type BuildOptions } from "../build-role.ts";
import { readSpecFiles } from "../spec-file.ts";

export const specHead = (version = "1.0", more = ""): string =>
  `schema_version: 2\nbundle_version: "${version}"\ndebian: {suites: [bookworm], architectures: [amd64]${more}}\n`;

export class Workshop {
  readonly folder = mkdtempSync(join(tmpdir(), "aether-roles-"));
  readonly env = { ...process.env, XDG_CACHE_HOME: this.path("cache"), AETHER_HOME: this.path("home") };

  constructor(files: Readonly<Record<string, string | Buffer>> = {}) {
    onTestFinished(() => rmSync(this.folder, { recursive: true }));
    this.write({ launcher: "a launcher", ...files });
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  write(files: Readonly<Record<string, string | Buffer>>): void {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(this.path(name)), { recursive: true });
      writeFileSync(this.path(name), content);
    }
  }

  /** Makes the private key NAME, and resolves with its line of `allowed_signers`. */
  makeKey(name: string): string {
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", this.path(name)]);
    return `${name} ${readFileSync(this.path(`${name}.pub`), "utf8")}`;
  }

  /** Resolves with the path of the last archive. */
  async build(spec: string, options: Partial<BuildOptions> = {}): Promise<string> {
    const saved = await buildRoles(await readSpecFiles(this.path(spec)), {
      to: this.folder,
      cache: this.path("cache"),
      lockMode: "reuse",
      launcher: { pack: async () => this.path("launcher"), version: "0.6.0", nodeVersion: "26.0.0", architecture: "amd64" },
      sign: () => Promise.resolve([]),
      env: {},
      report: () => undefined,
      warn: () => undefined,
      ...options,
    });
    return saved.at(-1)?.file ?? "";
  }

  /** In `line`, ./ stands for the folder. */
  async aether(line: string): Promise<{ code: number; out: string; err: string }> {
    const said = { out: "", err: "" };
    const words = line.split(" ").map((word) => word.replace("./", `${this.folder}/`));
    const out = (more: string) => void (said.out += more);
    const err = (more: string) => void (said.err += more);
    const code = await main(words, { ...processShell(true), begin: () => undefined, env: this.env, out, err });
    return { code, ...said };
  }
}

export const readComponent = (archive: string, kind: string) =>
  withBundle(archive, async (source) => {
    const { settings, files = [] } = source.index.components.find((one) => one.kind === kind) ?? {};
    const contents = await Promise.all(
      files.map(async (file) => [file.name, await text(verifiedContent(source, file))] as const),
    );
    return { settings, files, contents: Object.fromEntries(contents) };
  });
