import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { commands, groups } from "./commands.ts";
import { exit } from "./base/terminal/failure.ts";
import { parseCommandLine } from "./base/terminal/parse.ts";
import { processShell } from "./base/terminal/shell.ts";
import { templates } from "./delivery/deploy/template-list.ts";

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
    apply: written("fleet.toml", "[classes.worker]\n"),
    "cluster apply": written("dev.toml", '[cluster]\nname = "dev"\n[cloud]\nprovider = "local"\n'),
  };
  const pairs = Object.keys(files)
    .flatMap((typed) =>
      Object.entries(files).flatMap(([right, file]) => (right === typed ? [] : [[typed, right, file] as const])),
    )
    // It takes them all.
    .filter(([typed]) => typed !== "apply");

  it.each(pairs)("is sent from `%s` to `%s`", async (typed, right, file) => {
    await expect(aether(`${typed} ${file}`)).rejects.toMatchObject({
      code: exit.usage,
      hint: expect.stringContaining(`aether ${right} ${file}`),
    });
  });

  it("is told from one with a stray key, and from another tool's", async () => {
    const stray = written("stray.toml", 'name = "shop"\ncommand = "ls"\n[[services]]\ncommand = "ls"\n');
    await expect(aether(`deploy ${stray}`)).rejects.toThrow("command belongs to a service");
    await expect(aether(`run ${written("compose.yaml", "services:\n  web: {}\n")}`)).rejects.toMatchObject({
      message: expect.stringContaining("is not TOML"),
      hint: expect.stringContaining("for a Compose file: aether deploy FILE"),
    });
    await expect(aether(`deploy ${written("web.yaml", "apiVersion: v1\n")}`)).rejects.toThrow("coming-from-kubernetes.md");
    await expect(aether(`deploy ${written("web.nomad", 'job "web" {}')}`)).rejects.toMatchObject({
      hint: expect.stringContaining("docs/start/coming-from-nomad.md"),
    });
    await expect(aether(`deploy ${stray} --profile dev`)).rejects.toThrow("--profile is only for a Compose file");
  });
});

describe("files of all kinds, without a cluster", () => {
  const web = written("apply-web.toml", 'name = "web"\ncommand = "sleep 9"\n');
  const shop = written("apply-shop.toml", 'name = "shop"\n[[services]]\ncommand = "sleep 9"\n');

  it("are validated together, in any encoding and with any line ends", async () => {
    const live = join(folder, "live");
    mkdirSync(live);
    writeFileSync(join(live, "a.toml"), Buffer.from("\uFEFF[tenants.shop]\r\n[pools.batch]\r\n", "utf16le"));
    writeFileSync(join(live, "b.json"), '{ "alert_rules": { "cpu": { "enabled": false } } }');
    writeFileSync(join(live, "dev.toml"), '[cluster]\nname = "dev"\n[cloud]\nprovider = "local"\n');
    expect(await aether(`validate ${live} ${web} ${shop}`)).toBe("no faults in 5 files: 5 objects and the cluster's own file\n");
    writeFileSync(join(live, "dev.toml"), '[cluster]\nname = "dev"\nsize = 8\n[cloud]\nprovider = "local"\n');
    await expect(aether(`validate ${live}`)).rejects.toThrow("dev.toml:3");
    expect(JSON.parse(await aether("validate --schema blueprint"))).toMatchObject({ title: "Aether blueprint" });
  });

  it.each(["apply", "diff", "validate"])("have the faults of each told by `%s`", async (verb) => {
    const faulty = written("faulty.toml", 'name = "db"\ncommand = "ls"\nmemroy = "1GiB"\n');
    const fleet = written("faulty-fleet.toml", "[classes.worker]\nprofiel = 1\n");
    await expect(aether(`${verb} ${web} ${faulty} ${fleet}`)).rejects.toThrow(
      /fleet.toml:2:1: profiel[^]*faulty.toml:3:1: memroy/,
    );
  });

  it("are pruned only for an owner, and never by an empty file", async () => {
    await expect(aether(`apply ${web} --prune`)).rejects.toThrow("only what an owner has");
    await expect(aether(`apply ${written("empty.json", "{}")} --prune --owner ci`)).rejects.toThrow("the files are empty");
  });
});

describe("aether init", () => {
  it.for(Object.keys(templates))("writes the template %s so that aether deploy takes it", async (name) => {
    const next = /^next: aether (.*)$/m.exec(await aether(`init ${folder}/new/${name} --template ${name} --name shop`))?.[1];
    expect(await aether(`${next} --dry-run`)).toContain("the blueprint of shop is valid");
  });

  it("names the templates when it is asked for another", async () => {
    const refusal = { code: exit.usage, hint: expect.stringContaining("hello") };
    await expect(aether(`init ${folder}/none --template ../docs`)).rejects.toMatchObject(refusal);
  });

  it("writes nothing beside a file that it would overwrite", async () => {
    const own = written("server.cjs", "mine");
    await expect(aether(`init ${folder}`)).rejects.toMatchObject({ code: exit.rejected });
    expect([readFileSync(own, "utf8"), readdirSync(folder).includes("blueprint.toml")]).toEqual(["mine", false]);
  });
});
