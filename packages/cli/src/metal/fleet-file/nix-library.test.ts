/** The Nix library and the NixOS modules of packages/cli/nix, with real Nix and without nixpkgs. */
import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "smol-toml";
import { afterAll, describe, expect, it } from "vitest";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { allKinds, kinds } from "@aether/core/internal/metal/fleet-file/kinds";
import { faultsIn, fleetIn } from "@aether/core/internal/metal/fleet-file/testing/files";
import { fileKeyOf, type Key, type Value } from "@aether/core/internal/metal/objects/keys";
import { systemFolder } from "@aether/node/internal/agent/folder";
import { agentNodeOptions } from "@aether/node/internal/base/process/node-options";
import { hasNix, writeNixPrograms } from "@aether/node/internal/host/testing/real-nix";
import { agentUnitText } from "../../base/bundle/agent-unit.ts";
import { nixLibrary } from "./evaluate-nix.ts";
import { nixSchema } from "./testing/nix-schema.ts";

const root = join(import.meta.dirname, "../../../../..");
const folder = mkdtempSync(join(tmpdir(), "aether-nix-"));
writeNixPrograms(join(folder, "bin"), folder);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** In the expression `aether` is the library, and `input` the second argument. */
function evaluate<A>(expression: string, input: unknown = null): A {
  writeFileSync(join(folder, "input.json"), JSON.stringify(input));
  const scope = `aether = import ${nixLibrary}; input = builtins.fromJSON (builtins.readFile ${folder}/input.json);`;
  const words = ["--eval", "--strict", "--json", "--expr", `let ${scope} in ${expression}`];
  return JSON.parse(execFileSync(join(folder, "bin/nix-instantiate"), words, { encoding: "utf8", stdio: "pipe" })) as A;
}

it("has a schema that is generated from the keys of fleet files; AETHER_WRITE_DOCS=1 rewrites it", () => {
  const file = join(nixLibrary, "schema.json");
  const read = (): unknown => JSON.parse(readFileSync(file, "utf8"));
  // The formatter lays the file out in its own way, so an equal one is left alone.
  if (process.env["AETHER_WRITE_DOCS"] === "1" && !isSameJson(read(), nixSchema()))
    writeFileSync(file, `${JSON.stringify(nixSchema(), null, 2)}\n`);
  expect(read()).toEqual(nixSchema());
});

type Tree = Readonly<Record<string, unknown>>;
const exampleOf = (key: Key): unknown => parse(`example = ${key.example}`)["example"];

/** The least that a table needs. */
function requiredOf({ keys = {} }: Value): Tree {
  const required = Object.entries(keys).filter(([, key]) => !key.isOptional && key.default === undefined);
  return Object.fromEntries(required.map(([name, key]) => [fileKeyOf(name), exampleOf(key)]));
}

const oddValues = [
  -1,
  0,
  1.5,
  10 ** 9,
  true,
  "",
  "a b",
  "A_b",
  "-",
  "é",
  "x\n",
  "x".repeat(130),
  [],
  ["a b"],
  [1],
  {},
  { odd: 1 },
];

/** For each key at any depth: its example, texts that differ from it by one character, and values of every type. */
function variantsOf(value: Value & Partial<Key>): readonly unknown[] {
  if (value.forms !== undefined) return [...Object.values(value.forms.tables).flatMap(variantsOf), { [value.forms.by]: "odd" }];
  if (value.item !== undefined) return [...variantsOf(value.item).map((entry) => [entry]), 1];
  if (value.keys !== undefined) {
    const ofKeys = Object.entries(value.keys).flatMap(([name, key]) =>
      [null, ...variantsOf(key)].map((variant) => ({ ...requiredOf(value), [fileKeyOf(name)]: variant })),
    );
    return [...ofKeys, { ...requiredOf(value), odd: 1 }, "odd"];
  }
  const example = exampleOf(value as Key);
  const changed = (text: string) => [...Array.from("[]-\\/.:\n", (character) => text + character), text.slice(1)];
  if (typeof example === "string") return [example, ...changed(example), ...oddValues];
  const [first] = Array.isArray(example) ? (example as readonly unknown[]) : [];
  return [example, ...(typeof first === "string" ? changed(first).map((text) => [text]) : []), ...oddValues];
}

/** What only the reader checks: units, addresses, conditions, labels, and rules between keys. The guide names the same. */
const leftToTheReader = [
  /a size with|a time from|IP address|a subnet|placeholder|MAC address|no address for|is below/,
  /condition|: expected|a value is missing|no disk has|would spare none|(?:rotational|carrier|secure_boot) must be true or false/,
  /brackets list|for a pattern write|is for numbers/,
  /lower-case keys|node label|bundle list|Debian package|exact version|windows|waves/,
  /needs uuid|needs flake|exactly one of|all weights|whole disk/,
];

describe.skipIf(!hasNix)("a fleet in Nix", { timeout: 120_000 }, () => {
  it("yields the objects of the same fleet in TOML", () => {
    const fromNix = evaluate(`import ${root}/fixtures/fleet/lab.nix { inherit aether; }`);
    expect(fleetIn(JSON.stringify(fromNix))).toEqual(fleetIn(readFileSync(join(root, "fixtures/fleet/lab.toml"), "utf8")));
  });

  it("is taken whenever the reader of TOML takes it, and refused for each wrong key, type, range and name", () => {
    const fleets = allKinds.flatMap((kind) => [
      ...variantsOf(kinds[kind].value).map((object) => ({ [fileKeyOf(kind)]: { a: object } })),
      ...["A.b", "a b", "-a", "a".repeat(64)].map((name) => ({ [fileKeyOf(kind)]: { [name]: requiredOf(kinds[kind].value) } })),
    ]);
    const isTaken = evaluate<boolean[]>("map (fleet: (builtins.tryEval (aether.fleetPart fleet)).success) input", fleets);
    const verdicts = fleets.map((fleet, at) => ({
      fleet: JSON.stringify(fleet),
      faults: faultsIn(JSON.stringify(fleet)),
      nix: isTaken[at],
    }));
    expect(verdicts.filter(({ faults, nix }) => faults.length === 0 && nix !== true).slice(0, 20)).toEqual([]);
    const missed = verdicts.filter(
      ({ faults, nix }) => nix === true && faults.some((fault) => !leftToTheReader.some((kind) => kind.test(fault))),
    );
    expect([...new Map(missed.map(({ faults, fleet }) => [faults[0], `${faults[0]}: ${fleet}`])).values()].slice(0, 40)).toEqual(
      [],
    );
    expect(isTaken.filter(Boolean).length).toBeGreaterThan(1_000);
    expect(isTaken.filter((each) => !each).length).toBeGreaterThan(1_000);
  });

  it.each([
    [
      '{ classes.a.profil = "x"; networks.b.vlan = 5000; }',
      /classes\.a\.profil: is not known here.*\n.*b\.vlan: must be a whole number from 1 to 4094/,
    ],
    ["{ rules.a = { }; }", /rules\.a\.class: is missing/],
    ['{ rules.a.class = "b"; }', /rules\.a\.class: names classes\.b, which is not declared/],
    ["[ { classes.a = { }; } { classes.a = { }; } ]", /classes\.a: is declared twice/],
    ['builtins.genList (n: { classes."c${toString n}" = { }; }) 101', /classes: has more than 100 objects/],
  ])("names the faults of %s", (fleet, message) => {
    expect(() => evaluate(`aether.fleet (${fleet})`)).toThrow(message);
  });

  it("takes the default pool, a part that names the cluster's objects, and a derivation for a store path", () => {
    const path = `/nix/store/${"0".repeat(32)}-nixos`;
    const fleet = evaluate(`aether.fleet {
      host_deployments.a = { pool = "default"; system = { driver = "nixos"; store_path = { outPath = "${path}"; }; }; };
    }`);
    expect(fleetIn(JSON.stringify(fleet)).hostDeployments?.["a"]?.system).toMatchObject({ storePath: path });
    expect(evaluate('aether.fleetPart { rules.a.class = "b"; }')).toEqual({ rules: { a: { class: "b" } } });
  });

  it("can come from the library as a flake", () => {
    const words = ["--extra-experimental-features", "nix-command flakes", "eval", "--json", `path:${nixLibrary}#lib`];
    const printed = execFileSync(join(folder, "bin/nix"), [...words, "--apply", "lib: lib.fleet { classes.a = { }; }"]);
    expect(JSON.parse(printed.toString())).toEqual({ classes: { a: {} } });
  });
});

interface Modules {
  readonly agent: {
    readonly assertions: readonly { readonly assertion: boolean; readonly message: string }[];
    readonly systemd: {
      readonly services: Readonly<Record<string, Readonly<Record<"serviceConfig" | "unitConfig" | "environment", Tree>>>>;
      readonly tmpfiles: { readonly rules: readonly string[] };
    };
  };
  readonly machine: Tree;
  readonly hasFirewallDefault: boolean;
}

describe.skipIf(!hasNix)("the NixOS modules", { timeout: 60_000 }, () => {
  const modulesWith = (settings: Tree): Modules =>
    evaluate(`import ${import.meta.dirname}/testing/evaluate-module.nix { library = ${nixLibrary}; settings = input; }`, {
      enable: true,
      bundle: "/aether.tar.gz",
      ...settings,
    });
  const unitWith = (settings: Tree) => modulesWith(settings).agent.systemd.services["aether-agent"];

  it("give the agent the service of the Debian package", () => {
    const home = "/store/aetherd/lib/aether";
    const debian = agentUnitText([`${home}/bin/node`, ...agentNodeOptions, `${home}/aetherd.js`, "agent"], systemFolder);
    const wanted = /\[Service]\n(.*?)\n\n/s.exec(debian)?.[1]?.split("\n") ?? [];
    const unit = unitWith({});
    const variables = Object.entries(unit?.environment ?? {}).filter(
      ([name, value]) => /^(?:AETHER|MALLOC)_/.test(name) && value !== null,
    );
    const lines = [
      ...Object.entries(unit?.serviceConfig ?? {}).map(([name, value]) => `${name}=${String(value)}`),
      ...variables.map(([name, value]) => `Environment=${name}=${String(value)}`),
    ];
    expect(lines.toSorted()).toEqual(wanted.filter((line) => !line.startsWith("#")).toSorted());
    expect(unit).toMatchObject({ wantedBy: ["multi-user.target"], unitConfig: { RequiresMountsFor: systemFolder } });
    expect(modulesWith({ enable: false }).agent).toEqual({});
  });

  it("join with a token from a file, and keep tokens out of the store", () => {
    const joining = { join: ["10.0.0.1:8400", "10.0.0.2:8400"], tokenFile: "/run/token", name: "db1" };
    expect(unitWith({ ...joining, environment: { AETHER_WATCHDOG: "off" } })?.environment).toMatchObject({
      AETHER_JOIN: "10.0.0.1:8400,10.0.0.2:8400",
      AETHER_TOKEN_FILE: "/run/token",
      AETHER_NODE_NAME: "db1",
      AETHER_WATCHDOG: "off",
    });
    const wrong = [{ join: [] }, { environment: { AETHER_TOKEN: "x" } }, { tokenFile: `${folder}/nix/store/x-token` }];
    const failed = (change: Tree) =>
      modulesWith({ ...joining, ...change }).agent.assertions.filter(({ assertion }) => !assertion);
    expect([{}, ...wrong].map((change) => failed(change).length)).toEqual([0, 1, 1, 1]);
  });

  it("link each program that the agent names by its path", () => {
    const sources = globSync("packages/node/src/agent/**/*.ts", { cwd: root }).filter(
      (file) => !/test|\/bundles\/|\/image\//.test(file),
    );
    const named = sources.flatMap(
      (file) => readFileSync(join(root, file), "utf8").match(/(?<=["`' ])\/(?:usr\/)?s?bin\/[a-z][a-z0-9-]+(?:\.\w+)?/g) ?? [],
    );
    const linked = modulesWith({}).agent.systemd.tmpfiles.rules.map((rule) => rule.split(" ")[1]);
    // NixOS has /bin/sh and /usr/bin/env. The agent does without /bin/bash and Perl, and without the driver for NFS.
    const spared = ["/bin/sh", "/usr/bin/env", "/bin/bash", "/usr/bin/perl", "/sbin/mount.nfs"];
    expect(named).toContain("/usr/bin/unshare");
    expect(named.filter((path) => !linked.includes(path) && !spared.includes(path))).toEqual([]);
  });

  it("turn the firewall neither off nor on unasked", () => expect(modulesWith({}).hasFirewallDefault).toBe(false));

  it("mount what the installer makes, and meet what a rollout requires", () => {
    expect(modulesWith({}).machine).toMatchObject({
      fileSystems: { "/": { device: "/dev/disk/by-label/nixos" }, "/boot": { device: "/dev/disk/by-partlabel/aether-esp" } },
      boot: { initrd: { kernelModules: ["softdog"] }, loader: { "systemd-boot": { enable: true } } },
      systemd: { network: { enable: true } },
    });
  });
});
