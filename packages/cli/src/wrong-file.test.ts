import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { commands, groups } from "./commands.ts";
import { exit } from "./shell/failure.ts";
import { parseCommandLine } from "./shell/parse.ts";
import { processShell } from "./shell/shell.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-files-"));
const terminal = processShell(true);
afterAll(() => rmSync(folder, { recursive: true }));

/** Without a cluster. Resolves with what it prints. */
async function aether(line: string): Promise<string> {
  const parsed = parseCommandLine(line.split(" "), commands, groups);
  if (parsed.kind !== "run") throw new Error(`${line} asks for help`);
  let printed = "";
  const print = (text: string): void => void (printed += text);
  const shell = { ...terminal, home: join(folder, "home"), env: {}, out: print, err: print };
  await (await parsed.call.command.load()).run(parsed.call, shell);
  return printed;
}

function written(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

describe("a file of the wrong kind", () => {
  const files = {
    run: written("web.toml", 'name = "web"\ncommand = "sleep 9"\n'),
    deploy: written("shop.toml", 'name = "shop"\n[[services]]\ncommand = "sleep 9"\n'),
    "apply -f": written("fleet.toml", "[classes.worker]\n"),
    "cluster apply --config": written("dev.toml", '[cluster]\nname = "dev"\n[cloud]\nprovider = "local"\n'),
  };
  const pairs = Object.keys(files)
    .flatMap(
      (typed) => Object.entries(files).flatMap(([right, file]) => (right === typed ? [] : [[typed, right, file] as const])),
      // `apply` takes the cluster's own file too.
    )
    .filter(([typed, right]) => typed !== "apply -f" || right !== "cluster apply --config");

  it.each(pairs)("is sent from `%s` to `%s`", async (typed, right, file) => {
    await expect(aether(`${typed} ${file}`)).rejects.toMatchObject({
      code: exit.usage,
      hint: expect.stringContaining(`aether ${right} ${file}`),
    });
  });

  it("is told from one with a stray key, and from another tool's", async () => {
    const stray = written("stray.toml", 'name = "shop"\ncommand = "ls"\n[[services]]\ncommand = "ls"\n');
    await expect(aether(`deploy ${stray}`)).rejects.toThrow("command belongs to a service");
    await expect(aether(`deploy ${written("compose.yaml", "services:\n  web: {}\n")}`)).rejects.toMatchObject({
      message: expect.stringContaining("is not TOML"),
      hint: expect.stringContaining("docs/coming-from-compose-or-nomad.md"),
    });
  });
});

describe("aether init", () => {
  it("writes what aether deploy takes", async () => {
    const next = /^next: aether (.*)$/m.exec(await aether(`init ${folder}/new/shop --name shop`))?.[1];
    expect(await aether(`${next} --dry-run`)).toContain("the blueprint of shop is valid");
  });

  it("writes nothing beside a file that it would overwrite", async () => {
    const own = written("server.cjs", "mine");
    await expect(aether(`init ${folder}`)).rejects.toMatchObject({ code: exit.rejected });
    expect([readFileSync(own, "utf8"), readdirSync(folder).includes("blueprint.toml")]).toEqual(["mine", false]);
  });
});
