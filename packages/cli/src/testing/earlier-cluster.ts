/** Members with agents, and the commands of an earlier release and of today to type at it. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { builtCommand } from "./built-command.ts";
import { Operator } from "./operator.ts";
import type { ReleaseFixture } from "./release-fixtures.ts";
import { installRelease } from "./releases.ts";

const cluster = (size: number): string =>
  `[cluster]\nname = "{name}"\nsize = ${size}\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n`;

/** Call it in a `describe`, with whose end the cluster ends. */
export function earlierCluster(release: ReleaseFixture, size = 1) {
  const operator = new Operator("previous", cluster(size));
  const oldCommand = installRelease(release, join(operator.folder, "previous")).command;
  afterAll(() => operator.dispose());

  async function typed(command: string, line: string, code: number = exit.done): Promise<string> {
    operator.command = command;
    const { stdout, stderr, ...ended } = await operator.run(...line.split(" "));
    expect(ended.code, `${line}: ${stdout}${stderr}`).toBe(code);
    return stdout + stderr;
  }
  function written(name: string, text: string): string {
    writeFileSync(join(operator.folder, name), text);
    return join(operator.folder, name);
  }
  return {
    operator,
    written,
    before: (line: string) => typed(oldCommand, line),
    today: (line: string, code?: number) => typed(builtCommand, line, code),
  };
}
