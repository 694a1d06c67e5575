/** The example of `aether init` on three local nodes with entrances. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Operator } from "../packages/cli/src/testing/operator.ts";

export const memberRoles = "[members]\nagents = true\nentrances = true\n";
const clusterFile = `[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n${memberRoles}`;

export class ExampleSite {
  readonly operator: Operator;
  readonly blueprint: string;
  entrances: readonly string[] = [];

  /** `sections` are added to the cluster file. */
  constructor(sections = "") {
    this.operator = new Operator("bench", clusterFile + sections);
    this.blueprint = join(this.operator.folder, "hello/blueprint.toml");
  }

  async start(): Promise<void> {
    const { operator } = this;
    const { entrances = [] } = await operator.json<{ entrances?: string[] }>("cluster", "bootstrap", "--config", operator.file);
    if (entrances.length !== 3) throw new Error("three entrances should serve; does another local cluster run?");
    this.entrances = entrances;
    await operator.succeed("init", join(operator.folder, "hello"));
  }

  /** Releases another greeting. */
  async release(greeting: string): Promise<void> {
    const file = join(this.operator.folder, "hello/next.toml");
    const text = readFileSync(this.blueprint, "utf8").replace('"Hello"', JSON.stringify(greeting));
    writeFileSync(file, text);
    await this.operator.succeed("deploy", file, "--wait");
  }

  /** Writes the file of a small process, and returns its path. */
  writeWorkload(name: string, keys: string): string {
    const file = join(this.operator.folder, `${name}.toml`);
    writeFileSync(file, `${keys}\ncpu = 0.25\nmemory = "32MiB"\n`);
    return file;
  }
}

/** The page, or null if the visit fails. */
export async function visit(url: string): Promise<string | null> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(30_000) });
    const page = await response.text();
    return response.ok ? page : null;
  } catch {
    return null;
  }
}
