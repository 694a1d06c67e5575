/** An operator with a terminal and a browser, for the tests of one file. They share one cluster and one tab, and build on each other. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { openBrowser } from "../../../delivery/deploy/testing/browser.ts";
import type { Operator } from "../../../testing/operator.ts";
import { Tab } from "./tab.ts";

export class Desk {
  readonly operator: Operator;
  #browser: Browser | undefined;

  constructor(operator: Operator) {
    this.operator = operator;
  }

  /** Returns the file's path. */
  write(name: string, text: string): string {
    const path = join(this.operator.folder, name);
    writeFileSync(path, text);
    return path;
  }

  /** Throws unless the command ends with `expected`. Returns all that it has printed. */
  async aether(line: string, expected = 0): Promise<string> {
    const { code, stdout, stderr } = await this.operator.run(...line.split(" "));
    if (code !== expected) throw new Error(`aether ${line} ended with ${code}:\n${stderr}${stdout}`);
    return stderr + stdout;
  }

  setSecret = (name: string, value: string): Promise<string> =>
    this.aether(`secret set ${name} @${this.write(name.replaceAll("/", "-"), value)}`);

  /** In a browser profile of its own, which accepts the cluster's CA. */
  async visit(url: string): Promise<Tab> {
    this.#browser ??= await openBrowser();
    return Tab.open(this.#browser!, url, { ignoreHTTPSErrors: true });
  }

  async signIn(...flags: readonly string[]): Promise<Tab> {
    return this.visit((await this.operator.succeed("dashboard", "--print", ...flags)).stdout.trim());
  }

  async closeBrowser(): Promise<void> {
    await this.#browser?.close();
  }
}
