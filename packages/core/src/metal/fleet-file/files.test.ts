/** Reading and writing fleet files, and what is generated from their Schema. */
import { execFileSync } from "node:child_process";
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { Ajv } from "ajv";
import * as Schema from "effect/Schema";
import * as fc from "fast-check";
import { parse } from "smol-toml";
import { describe, expect, it, onTestFinished } from "vitest";
import { fileKeyOf, type Value } from "../objects/keys.ts";
import { parseJsonText } from "./json-text.ts";
import { allKinds, FleetSpec, kinds } from "./kinds.ts";
import { parseDocument, type Document } from "./read.ts";
import { fleetJsonSchema, renderReference } from "./reference.ts";
import { faultsIn, fleetIn, readFleet } from "./testing/files.ts";
import { exportFleet, inlineToml } from "./write.ts";

const root = join(import.meta.dirname, "../../../../..");
const example = readFileSync(join(root, "fixtures/fleet/lab.toml"), "utf8");
const seeded = { seed: 18, numRuns: 500 };

const hostile = [
  '${builtins.abort "x"}',
  "$${x}",
  "\\${x}",
  "$",
  "\\",
  "\\n",
  '"',
  "''",
  '"""',
  "# x",
  "/* x",
  "é\u00A0😀\u2028\uFEFF",
  "```",
];
const labels = Object.fromEntries([
  ...hostile.map((text, at) => [`k.${at}/x`, text]),
  ["if", ""],
  ["1", "x"],
  ["type", "derivation"],
]) as object;
const nasty = fleetIn(
  JSON.stringify({
    ...parse(example),
    classes: { in: { labels }, "1.5": {}, toString: {}, true: {} },
    pools: { p: { memory_overcommit: 1.25, fence_after: "0s" } },
    disk_policies: {
      d: { layout: { root: "1.5GB", partitions: [{ label: "a", mount: "/srv" }] }, protect: [{ model: 'a"${b}' }, {}] },
    },
  }),
);

describe("reading", () => {
  it.each([
    ["[class.a]", "1: class is not known here"],
    ["[[classes]]", "1: classes must be a table of objects by name"],
    ['[classes]\nprofile = "x"', "2: profile is no object"],
    ["[nodes.Gate]", '1: "Gate" is not a name of 1 to 22'],
    ["\n[rules.a]", "2: class is missing"],
    ["[classes.a]\nlabels = 1979-05-27", "2: labels must be a table"],
    ["[classes.a]\nminimum.memory = 16", "2: memory must be a size with its unit"],
    ['[disk_policies.a]\nroot.size = ">= 100GB"', "2: size: expected a number without a unit"],
    ["[disk_policies.a]\nroot = {}\nrootDeviceHints = {}", "3: root is given as well"],
    ['[disk_policies.a]\nlayout.partitions = [{ label = "a" }]', "2: the system takes the whole disk"],
    ...["/usr", "/opt", "/root", "/var/lib/aether-agent"].map((mount): [string, string] => [
      `[disk_policies.a.layout]\nroot = "9GiB"\n[[disk_policies.a.layout.partitions]]\nlabel = "a"\nmount = "${mount}"`,
      "5: an empty partition",
    ]),
    [
      '[networks.a.static]\nsubnet = "10.0.0.0/24"\nfirst = "10.0.0.1"\nlast = "10.0.0.255"',
      "4: 10.0.0.255 is no address for a host",
    ],
    ['[networks.a]\nstatic = { subnet = "fd00::/64", first = "fd00::9", last = "FD00::1" }', "2: last is below first"],
    [
      '[nodes.a]\nclass = "c"\nserial = "To Be Filled By O.E.M."',
      "3: serial must be a serial number that is no vendor's placeholder",
    ],
    ['[nodes.a]\nclass = "c"', "1: a fixed node needs uuid, serial or mac"],
    ['[profiles.a]\nsystem.artifact = "x"', "2: system needs a driver: image or nixos"],
    ['[host_deployments.a]\nsystem = { driver = "nixos", flake = "--option", attribute = "a" }', "2: flake must be"],
    ...[
      ["2am-6am", "write [DAYS] HH:MM-HH:MM"],
      ["weekends 02:00-06:00", "days are Mon"],
      ["02:00-02:00", "it ends when it begins"],
      ["02:00-06:00 CEST", "its time zone is not known"],
    ].map(([window, why]) => [
      `[host_deployments.a]\nsystem = { driver = "image", artifact = "a" }\nwindows = ["01:00-02:00", "${window}"]`,
      `3: windows: "${window}": ${why}`,
    ]),
    ['{\n"classes": {"a": {},\n"a": {}}}', "3: this key is given twice"],
    ['{"classes":\r\n{"a": {"profile": null,\r\n"runs_workloads": "no"}}}', "3: runs_workloads must be true or false"],
    [`{"a":${"[".repeat(100_000)}`, "1: a key is too long or nested too deeply"],
    [Array.from({ length: 1_000 }, (_, at) => `[classes.c${at}]`).join("\n"), "101: there are more than 100 classes"],
  ])("names the line of fault %#", (text, fault) => {
    expect(faultsIn(text).map((found) => found.slice(0, fault.length))).toEqual([fault]);
  });

  it("refuses an object that two files have", () => {
    const documents = ["a.toml", "b.toml"].map((file) => parseDocument(file, "[classes.x]") as Document);
    expect(readFleet(documents).faults).toMatchObject([{ file: "b.toml", message: "class x is also in a.toml" }]);
  });

  it("takes the JSON that JSON.parse takes", async () => {
    const pieces = fc.constantFrom(
      "{",
      "}",
      "[",
      "]",
      ",",
      ":",
      '"a"',
      '"',
      "\\",
      "1",
      "-",
      ".5",
      "0",
      "e",
      " ",
      "\n",
      "null",
      '"__proto__":',
    );
    const theirs = (text: string): unknown => {
      try {
        return JSON.parse(text);
      } catch {
        return undefined;
      }
    };
    await fc.assert(
      fc.property(fc.oneof(fc.json({ maxDepth: 4 }), fc.string({ unit: pieces, maxLength: 6 })), (text) => {
        const ours = parseJsonText(text);
        expect("value" in ours ? ours.value : undefined).toEqual(theirs(text));
      }),
      { ...seeded, numRuns: 3_000 },
    );
  });

  it("gives faults, or objects that the cluster's Schema takes, whatever stands in a key's place", async () => {
    const lines = exportFleet(nasty, "json").split("\n");
    await fc.assert(
      fc.property(fc.nat(lines.length - 1), fc.json({ maxDepth: 2 }), (at, json) => {
        const text = lines
          .with(
            at,
            lines[at]!.replace(/: [^{[].*?(,?)$/, (_all, comma: string) => `: ${json}${comma}`),
          )
          .join("\n");
        return faultsIn(text).length > 0 || Schema.is(FleetSpec)(fleetIn(text));
      }),
      { ...seeded, numRuns: 150 },
    );
  });
});

describe("export", () => {
  it.each(["toml", "json"] as const)("as %s is read back the same", (format) => {
    for (const fleet of [fleetIn(example), nasty, fleetIn("")]) expect(fleetIn(exportFleet(fleet, format))).toEqual(fleet);
  });

  /** Unpacked there by `npm run test:tools`. */
  const nix = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-nix/usr");

  it.skipIf(!existsSync(join(nix, "bin/nix-instantiate")))("as Nix is evaluated by Nix to the same", () => {
    const home = mkdtempSync(join(tmpdir(), "aether-nix-"));
    onTestFinished(() => rmSync(home, { recursive: true }));
    const env = { HOME: home, NIX_CONF_DIR: home, NIX_STATE_DIR: home, LD_LIBRARY_PATH: globSync(`${nix}/lib/*/`).join(":") };
    const args = ["--store", "dummy://", "--eval", "--strict", "--json", "--expr", exportFleet(nasty, "nix")];
    expect(fleetIn(execFileSync(join(nix, "bin/nix-instantiate"), args, { env, encoding: "utf8" }))).toEqual(nasty);
  });
});

describe("the reference", () => {
  const isValid = new Ajv({ allowUnionTypes: true }).compile(JSON.parse(JSON.stringify(fleetJsonSchema())) as object);

  it("as JSON Schema takes what the reader takes, and no misspelt key", () => {
    expect([parse(example), JSON.parse(exportFleet(nasty, "json")) as object].map((tree) => isValid(tree))).toEqual([true, true]);
    const wrong = [
      { class: {} },
      { classes: { a: { profil: "x" } } },
      { rules: { a: {} } },
      { networks: { a: { vlan: 5_000 } } },
    ];
    expect(wrong.filter((tree) => isValid(tree))).toEqual([]);
  });

  /** For each key, at any depth, a table that has its example and nothing else. */
  const examples = ({ keys, item, forms }: Value): readonly unknown[] => [
    ...(item === undefined ? [] : examples(item).map((entry) => [entry])),
    ...Object.values(forms?.tables ?? {}).flatMap((form) =>
      examples(form).map((table) => ({ ...(examples(form)[0] as object), ...(table as object) })),
    ),
    ...Object.entries(keys ?? {}).flatMap(([name, key]) =>
      [parse(`x = ${key.example}`)["x"], ...examples(key)].map((value) => ({ [fileKeyOf(name)]: value })),
    ),
  ];

  it.each(allKinds)("has valid examples for %s", (kind) => {
    const faults = examples(kinds[kind].value).flatMap((object) => faultsIn(`${fileKeyOf(kind)}.a = ${inlineToml(object)}`));
    expect(faults.filter((fault) => !/is missing|needs uuid|needs flake|the whole disk/.test(fault))).toEqual([]);
  });

  it("is what the Schema says (rewrite it with AETHER_WRITE_DOCS=1)", () => {
    const path = join(root, "docs/reference/fleet-toml.md");
    const mark = "<!-- The rest is generated from packages/core/src/metal/objects. -->";
    const page = `${readFileSync(path, "utf8").split(mark)[0]}${mark}\n\n${renderReference()}`;
    if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(path, page);
    expect(readFileSync(path, "utf8")).toBe(page);
  });

  it("and the guides have only examples that are read without a fault", () => {
    const guides = ["fleet-files.md", "enrollment-rules.md", "machine-disks.md", "machine-networks.md"];
    const pages = guides.map((guide) => readFileSync(join(root, "docs/guides/metal", guide), "utf8"));
    const blocks = [...pages.join("\n").matchAll(/```toml\n([^`]+)/g)];
    expect(blocks.length).toBeGreaterThan(2);
    expect(blocks.flatMap(([, text = ""]) => faultsIn(text))).toEqual([]);
  });
});

it("a fleet file takes quoted numbers", () => {
  expect(example).toContain("vlan = 100");
  expect(fleetIn(example.replace("vlan = 100", 'vlan = "100"'))).toEqual(fleetIn(example));
});
