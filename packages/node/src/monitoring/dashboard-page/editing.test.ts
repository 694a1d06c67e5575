/** The pure parts of creating and editing in the page, against the readers and the packer of the command. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseBlueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { jsonSchemas } from "@aether/core/internal/sources/file/json-schema";
import { parseWorkloadFile } from "@aether/core/internal/workloads/file/parse";
import * as fc from "fast-check";
import { parse, stringify } from "smol-toml";
import { describe, expect, it, onTestFinished } from "vitest";
import { fieldName, formOf, withAnswers, withNewService } from "../../../page/text/file-form.ts";
import type { FormField } from "../../../page/text/form-fields.ts";
import { parseCommand } from "../../../page/text/form-values.ts";
import { packFolder as packInPage } from "../../../page/text/pack.ts";
import { complete, pathAtLine, schemaKindOf } from "../../../page/text/toml-place.ts";
import type { Table } from "../../../page/text/toml-tree.ts";
import { shellWord } from "../../../page/text/words.ts";
import { packFolder } from "../../workloads/artifacts/pack-folder.ts";

const around = { env: {}, isFile: () => false, readText: () => "" };
const fieldsOf = (tree: Table) => formOf(tree, true).flatMap(({ fields }) => fields);

/** What a browser's control makes of its first value. */
const held = ({ type, value }: FormField): string => value.replaceAll(/\r\n?|\n/g, type === "lines" ? "\n" : "");

/** `typed`: by the fields' labels. The others keep their values, as in a browser. */
function filled(text: string, typed: Readonly<Record<string, string>>): Table {
  const tree = parse(text);
  const fields = fieldsOf(tree);
  expect(fields.map(({ label }) => label)).toEqual(expect.arrayContaining(Object.keys(typed)));
  const answers = Object.fromEntries(fields.map((field) => [fieldName(field), typed[field.label] ?? held(field)]));
  return JSON.parse(JSON.stringify(withAnswers(tree, fields, answers))) as Table;
}

describe("a form", () => {
  it("writes a container that the reader takes", () => {
    const tree = filled('name = ""\nkind = "container"', {
      Name: "web",
      Image: " docker.io/library/nginx:1 ",
      Instances: "2",
      Memory: "64MiB",
      Variables: "A=1\r\n# no\nexport B = ${secrets:x/y}\n",
      "Volume size": "1GiB",
      "Port inside": "80",
      "Health check path": "/",
    });
    expect(tree).toEqual({
      name: "web",
      kind: "container",
      image: "docker.io/library/nginx:1",
      replicas: 2,
      memory: "64MiB",
      environment: { A: "1", B: "${secrets:x/y}" },
      volumes: [{ name: "data", path: "/data", size: "1GiB" }],
      ports: [{ to: 80 }],
      health: { path: "/" },
    });
    expect(parseWorkloadFile(stringify(tree), around)).toHaveProperty("ok");
  });

  it("writes a machine, and keeps the volumes and keys that it does not show", () => {
    const text = 'name = "a"\nkind = "vm"\npriority = 7\nvolumes = [{ name = "d", size = "2GiB" }]';
    const tree = filled(text, { "Disk image": "debian:13", "Root disk size": "5GiB", "It has a screen": "on" });
    expect(tree).toMatchObject({ priority: 7, display: true, volumes: [{ name: "d" }, { path: "/", size: "5GiB" }] });
    expect(parseWorkloadFile(stringify(tree), around)).toHaveProperty("ok");
  });

  it("removes a volume whose size is emptied, and gives its path to no other", () => {
    const text =
      'command = "x"\nvolumes = [{ name = "a", path = "a", size = "1GiB" }, { name = "b", path = "b", size = "2GiB" }]';
    expect(filled(text, { "Volume size": "", "Volume path": "c" })["volumes"]).toEqual([{ name: "b", path: "b", size: "2GiB" }]);
  });

  it("gives a service with a volume its backups, with the keys that its repository needs", () => {
    const text =
      'name = "shop"\n[[services]]\nname = "web"\ncommand = "x"\nvolumes = [{ name = "a", path = "a", size = "1GiB" }]';
    const backup = { repository: "/mnt/backups", password: "${secrets:backup/password}", schedule: "@hourly" };
    const tree = filled(text, {
      "Backup repository": backup.repository,
      "Backup password": backup.password,
      "Backup schedule": backup.schedule,
      "S3 access key": "${secrets:left/behind}",
    });
    expect(tree["services"]).toEqual([expect.objectContaining({ backup })]);
    expect(parseBlueprint(stringify(tree), around)).toHaveProperty("ok");
  });

  it("makes a canary of a release", () => {
    const text =
      'name = "shop"\nversion = "1"\n[[services]]\nartifact = "shop:1"\nroutes = [{ host = "a.example", tls = "acme" }]';
    const typed = { Program: "shop:2", Strategy: "canary", "Canary steps, in percent": "10%, 50", "Time of each step": "1m" };
    const tree = filled(text, { ...typed, "Public host name": "b.example" });
    const steps = [10, 50].map((percent) => ({ percent, observe: "1m" }));
    expect(tree["services"]).toEqual([
      {
        artifact: "shop:2",
        version: "2",
        routes: [{ host: "b.example", tls: "acme" }],
        deployment: { strategy: "canary", steps },
      },
    ]);
    expect(parseBlueprint(stringify(tree), around)).toHaveProperty("ok");
  });

  it("adds a service with a volume, which the first one uses", () => {
    const tree = parse(stringify(withNewService(parse('name = "till"\n[[services]]\ncommand = ["web"]'))));
    const typed = {
      "0.uses": "store",
      "1.name": "store",
      "1.image": "redis:7",
      "1.volumes.0.size": "1GiB",
      "1.ports.0.to": "6379",
    };
    const answers = Object.fromEntries(Object.entries(typed).map(([key, answer]) => [`services.${key}`, answer]));
    const filledIn = withAnswers(tree, fieldsOf(tree), answers);
    expect(filledIn["services"]).toEqual([
      { name: "till", command: ["web"], uses: ["store"] },
      { name: "store", image: "redis:7", volumes: [{ name: "data", path: "/data", size: "1GiB" }], ports: [{ to: 6_379 }] },
    ]);
    expect(parseBlueprint(stringify(filledIn), around)).toHaveProperty("ok");
  });

  it("keeps a service whose only key is emptied, and gives it its later answers", () => {
    const tree = parse('name = "shop"\n[[services]]\nimage = "a:1"\n[[services]]\nname = "db"\nimage = "b:1"');
    const answers = { "services.0.image": "", "services.0.memory": "1GiB" };
    expect(withAnswers(tree, fieldsOf(tree), answers)["services"]).toEqual([{ memory: "1GiB" }, { name: "db", image: "b:1" }]);
  });

  it("changes nothing of the reference application unless something is typed", () => {
    const text = readFileSync(join(import.meta.dirname, "../../../../../fixtures/applications/guestbook/blueprint.toml"), "utf8");
    expect(filled(text, {})).toEqual(parse(text));
  });

  it.each([[["/bin/sh", "-c", "set -e\nmigrate\nexec app"]], ["migrate\nserve\n"], ["migrate\r\nserve"]])(
    "keeps the command %j when another field is changed",
    (command) => expect(filled(stringify({ command }), { Memory: "64MiB" })).toEqual({ command, memory: "64MiB" }),
  );

  it("keeps the lines of a command that is edited", () => {
    const edited = (Command: string) => filled(stringify({ command: "a\nb" }), { Command })["command"];
    expect(edited("migrate\nserve")).toBe("migrate\nserve");
    expect(edited("/bin/sh -c 'a\nc'\n")).toEqual(["/bin/sh", "-c", "a\nc"]);
    expect(edited("\n")).toBeUndefined();
  });

  it("keeps every other variable when one is added", async () => {
    const keeps = (value: string): void => {
      const text = stringify({ command: "x", environment: { A: value } });
      const shown = fieldsOf(parse(text)).find(({ label }) => label === "Variables")?.value;
      expect(filled(text, { Variables: `${shown}\nB=2` })["environment"]).toEqual({ A: value, B: "2" });
    };
    await fc.assert(fc.property(fc.string({ unit: fc.constantFrom(...Array.from(' "\\\n\r#=a$\u2028')) }), keeps), { seed: 1 });
  });

  it("makes a list of plain words, and leaves the rest to a shell", () => {
    const words = ["node", "a b", "", "--port=${ports:http}", "$HOME"];
    expect(parseCommand(words.map(shellWord).join(" "))).toEqual(words);
    expect(parseCommand('run "a b" ${ports:http}')).toEqual(["run", "a b", "${ports:http}"]);
    for (const text of ["serve $PORT", "a && b", "exec a", "A=1 b", "ls *", "echo 'open"]) expect(parseCommand(text)).toBe(text);
  });
});

describe("completion", () => {
  const labels = (before: string) => complete(jsonSchemas[schemaKindOf(before)]!(), before).offers.map(({ label }) => label);

  it.each([
    ['name = "a"\nmem', "memory", "interval"],
    ['name = "a"\n[health]\nin', "interval", "memory"],
    ['name = "a"\nhealth = { path = "/a,{", in', "interval", "memory"],
    ['name = "a"\nhealth.in', "interval", "memory"],
    ['name = "a"\nkind = "c', '"container"', "memory"],
    ['name = "a"\nsingleton = t', "true", "memory"],
    ['name = "a"\n[[p', "[[ports]]", "[ports]"],
    ['name = "a"\n[[services]]\nin', "instances", "time_zone"],
    ['name = "a"\n[[services]]\nroutes = [{ host = "a" }, { t', "tls", "instances"],
    ['name = "a"\n[[services]]\n[se', "[[services.routes]]", "[[routes]]"],
    ["[pools.batch]\n[tenants.shop]\nme", "memory", "receivers"],
  ])("after %j offers %s", (before, offered, other) => {
    expect(labels(before)).toContain(offered);
    expect(labels(before)).not.toContain(other);
  });

  it("offers nothing inside a text, and takes any input", async () => {
    expect(labels('name = "a"\ncommand = "echo me')).toEqual([]);
    const schema = jsonSchemas["blueprint"]!();
    const pieces = fc.constantFrom(...Array.from("[]{}=\"'.,# \n"), "services", "__proto__", "constructor");
    await fc.assert(
      fc.property(
        fc.string({ unit: pieces, maxLength: 40 }),
        (text) => text.endsWith(complete(schema, text).typed) || !/\w$/.test(text),
      ),
      { seed: 1 },
    );
  });

  it("counts the entries of lists to a line", () => {
    const text = "[[services]]\n[[services.ports]]\n[[services]]\n[[services.ports]]\nto = 1";
    expect(pathAtLine(text, 5)).toEqual(["services", 1, "ports", 0, "to"]);
  });
});

it("the page refuses to pack a secret that git ignores, as the command does", async () => {
  const pack = (texts: Record<string, string>, above: Record<string, string> = {}) => {
    const toFiles = (some: typeof texts, prefix = "") =>
      new Map(Object.entries(some).map(([path, text]) => [prefix + path, new Blob([text])]));
    return packInPage(toFiles(texts), { files: new Map([...toFiles(above), ...toFiles(texts, "apps/api/")]), path: "apps/api" });
  };
  const key = "-----BEGIN PRIVATE KEY-----\nMIIE";
  await expect(pack({ "tls/a.key": key, "tls/.gitignore": "*.key" })).rejects.toThrow(
    "git ignores tls/a.key, which holds a secret",
  );
  await expect(pack({ "own/prod.env": "A=1" }, { "apps/.gitignore": "/api/own/" })).rejects.toThrow("git ignores own/prod.env");
  await expect(pack({ "own/a.env": "A=1", ".gitignore": "own/", "own/.gitignore": "!a.env" })).rejects.toThrow("git ignores");
  const harmless: readonly Record<string, string>[] = [
    { "a.key": key },
    { "a.key": "no key", ".gitignore": "*.key" },
    { "a.key": key, ".gitignore": "*.key", ".aetherignore": "*.key" },
    { "tls/a.key": key, ".gitignore": "*.key", "tls/.gitignore": "!a.key" },
  ];
  for (const texts of harmless) expect(await pack(texts)).toBeInstanceOf(Blob);
});

it("the page packs a folder to the bytes that the command does", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-pack-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const texts = Object.entries({
    "run.sh": "#!/bin/sh\n",
    "a.b": "x".repeat(512),
    "a/empty": "",
    "grüße.txt": "é",
    [`${"deep/".repeat(25)}file`]: "a prefix",
    ["n".repeat(120)]: "pax",
    ".env": "PASSWORD=1",
    ".git/config": "history",
    ".aetherignore": "\uFEFF*.log\r\nbuild/\r\n",
    "a/x.log": "left out",
    "b/.aetherignore": "!*.log\n!build/",
    "b/y.log": "brought back",
    "b/build/z": "too",
  });
  for (const [path, text] of texts) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
  const packed = await packInPage(new Map(texts.map(([path, text]) => [path, new Blob([text])])));
  const expected = await packFolder(folder, async (file) => readFileSync(file, "latin1"), { explain: String });
  expect(Buffer.from(await packed!.arrayBuffer()).toString("latin1")).toBe(expected);
  expect(await packInPage(new Map([[".env", new Blob(["A=1"])]]))).toBeNull();
});
