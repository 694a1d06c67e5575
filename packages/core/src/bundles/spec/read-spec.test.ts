import { describe, expect, it } from "vitest";
import { readSpec, type Role } from "./read-spec.ts";

const release = "debian: {suites: [bookworm, bookworm-security], architectures: [amd64]}\n";
const head = `schema_version: 2\nbundle_version: 1.10\n${release}`;

function read(text: string, name = "gnb"): Role {
  const role = readSpec(text, name);
  if ("errors" in role) throw new Error(JSON.stringify(role.errors));
  return role;
}

function errorsOf(text: string, name = "gnb"): readonly string[] {
  const role = readSpec(text, name);
  return "errors" in role ? role.errors.map(({ line, message, hint }) => `${line}: ${message}${hint ? `; ${hint}` : ""}`) : [];
}

describe("a role's spec", () => {
  it("takes its role from the file's name and its sequence from the version, unless it states them", () => {
    const target = { os: { id: "debian", codename: "bookworm" }, architecture: "amd64" };
    expect(read(head)).toMatchObject({ name: "gnb", sequence: 1_010_000_000, target, spec: { bundle_version: "1.10" } });
    expect(read(head.replace("1.10", '"2026.05.27.1"')).sequence).toBe(2_026_005_027_001);
    expect(read(head.replace("1.10", "0.0.0-dev")).sequence).toBe(1);
    expect(read(`${head.replace("1.10", "spring")}role: edge\nsequence: 7`, "My Spec")).toMatchObject({
      name: "edge",
      sequence: 7,
    });
    expect(errorsOf(head.replace("1.10", "spring"), "My Spec").join("\n")).toMatch(/role is missing.*\n.*sequence is missing/);
  });

  it.each([1, 2])("is read in schema %i of aether-ops-bootstrap", (schema) => {
    const { target, spec } = read(`schema_version: ${schema}
bundle_version: "2026.04.1"
ubuntu:
  suites: [noble, noble-updates]
  architectures: [amd64]
  mirror: https://mirror.example/ubuntu/
apt_sources:
  - {name: vendor, url: "https://apt.example", components: [stable], key_url: "https://apt.example/key"}
debs:
  - name: git
  - name: ansible
    version: ">=2.14"
templates_dir: ./templates`);
    expect([target.os, spec.ubuntu?.mirror]).toEqual([{ id: "ubuntu", codename: "noble" }, "https://mirror.example/ubuntu"]);
    expect(spec.debs).toEqual([{ name: "git" }, { name: "ansible", version: ">=2.14" }]);
  });

  it("tells all its errors at once, each at its line", () => {
    expect(
      errorsOf(`schema_version: 3
bundle_verison: 1
debian:
  suites: [bookworm, trixie]
  architectures: [amd64]
debs:
  - jq
  - --force-yes
apt_sources:
  - {name: vendor, url: "https://apt.example", components: [main]}
files:
  - {path: /etc/../x, content: a, mode: 644}
templates_dir: a
templates_dir: b`),
    ).toEqual([
      "1: schema_version must be a whole number from 1 to 2",
      "2: bundle_verison is not a known key; did you mean bundle_version?",
      "4: debian.suites names bookworm and trixie, and a role bundle fits one release; write a spec for each",
      "8: debs[1].name must be the name of a Debian package",
      expect.stringMatching(/^10: apt_sources\[0\] needs either key_url or keyring/),
      "12: files[0].path must be an absolute path without . or ..",
      "12: files[0].mode must be an octal mode with a leading zero, such as 0644",
      "14: templates_dir is given twice; keep one of the two",
    ]);
  });

  it("follows anchors and merges, reads modes as octal, and takes an empty value as none", () => {
    const { spec } = read(`${head}debs:\nfiles:\n  - &first {path: /a, content: x, mode: 0640}\n  - {<<: *first, path: /b}`);
    expect(spec).toMatchObject({ debs: [], files: ["/a", "/b"].map((path) => ({ path, content: "x", mode: 0o640 })) });
  });

  it.each([
    ["nothing", "", "schema_version is missing"],
    ["a list", "- a", "must be a mapping"],
    ["a tab", `${head}ssh:\n\tusers: {}`, "5: the YAML cannot be read"],
    ["two documents", `${head}---\n${head}`, "a second document"],
    ["two releases", head + release.replace("debian", "ubuntu"), "stands beside debian"],
    ["a release that moves", head.replace(/\[bookworm.*?\]/, "[stable]"), "by its codename"],
    ["a password in a URL", head.replace("}", ", mirror: 'http://a:b@c/d'}"), "without a password"],
    ["an alias in itself", `${head}debs: &a [*a]`, "32 levels"],
    ["an unknown alias", `${head}debs: *a`, "anchor"],
    ["a number in quotes", head.replace("2", '"2"'), "without quotes"],
    ["a no-break space", head.replace(" ", "\u00A0"), "no-break spaces"],
    ["too many words", `debs: [${"a,".repeat(200_000)}]`, "more than 50000 words"],
    ["__proto__", `${head}__proto__: {a: b}`, "__proto__ is not a known key"],
    [
      "aliases that multiply",
      `a0: &a0 [x]\n${Array.from({ length: 12 }, (_, at) => `a${at + 1}: &a${at + 1} [${`*a${at},`.repeat(9)}]`).join("\n")}`,
      "more than 100000 values",
    ],
  ])("is refused with %s", (_, text, message) => {
    expect(errorsOf(text).join("\n")).toContain(message);
  });
});
