/** Somebody who types docs/start/three-hosts-offline.md: on a computer with a mirror, on a laptop in the lab, and as admin on its hosts. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { startProgram } from "@aether/system/internal/start-program";
import { builtCommand, compileCache } from "../../testing/built-command.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import { on, type TestHost } from "./test-host.ts";

/** With the lab's addresses: 10.0.0.1 is 192.0.2.21. */
export const offlinePage = new ManualPage("start/three-hosts-offline.md", (text) => text.replaceAll("10.0.0.", "192.0.2.2"));

export const asAdmin = (host: TestHost, script: string, expectedCode = 0): Promise<string> =>
  on(host, `cd ~admin; runuser -u admin -- sh -ec ${quoted(script)}`, expectedCode);

/** Both resolve with all that the script printed. They have the same folder. */
export class Computers {
  readonly folder: string;
  /** Stands for /media/stick. */
  readonly stick: string;
  readonly #lab: HostsLab;

  constructor(lab: HostsLab) {
    this.#lab = lab;
    this.folder = join(lab.folder, "operator");
    this.stick = join(this.folder, "stick");
    mkdirSync(this.stick, { recursive: true });
    lab.wrap("aether", [process.execPath, builtCommand]);
  }

  /** With the caches and the proxy of whoever runs the test. */
  onBuilder(script: string): Promise<string> {
    const {
      PATH = "",
      XDG_CACHE_HOME = join(homedir(), ".cache"),
      http_proxy = "",
      https_proxy = "",
      no_proxy = "",
    } = process.env;
    const aether = `aether() { ${quoted(process.execPath)} ${quoted(builtCommand)} "$@"; }`;
    const env = { PATH, XDG_CACHE_HOME, http_proxy, https_proxy, no_proxy };
    return this.#run(`${aether}\n${script.replaceAll("/media/stick", this.stick)}`, env);
  }

  onLaptop(script: string): Promise<string> {
    return this.#run(script, this.#lab.env);
  }

  async #run(script: string, env: Readonly<Record<string, string>>): Promise<string> {
    const own = { HOME: this.folder, USER: "admin", TMPDIR: tmpdir(), NODE_COMPILE_CACHE: compileCache };
    const shell = startProgram("sh", ["-ec", `exec 2>&1; cd\n${script}`], { ...own, ...env });
    shell.child.stdin.end();
    const { code, out } = await shell.ended;
    assert.equal(code, 0, `this ended with ${code}:\n${script}\n${out}`);
    return out;
  }
}
