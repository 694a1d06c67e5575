/** Builds with real apt from a small signed archive in a folder, and with the real command. */
import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { verifiedContent } from "@aether/node/internal/host/role-bundle/verified";
import { describe, expect, it } from "vitest";
import { isolatingOptions } from "../../metal/image/debian.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { withBundle } from "../archive/with-bundle.ts";
import { readComponent, specHead, Workshop } from "./testing/workshop.ts";

const lacksTools = spawnSync("sh", ["-c", "command -v gpg && command -v apt-get"]).status !== 0 || process.arch !== "x64";
const sh = (shop: Workshop, script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd: shop.folder, env: shop.env, encoding: "utf8", stdio: "pipe" });

const control = (name: string, version: string, more = ""): string =>
  `Package: ${name}\nVersion: ${version}\nArchitecture: all\nMaintainer: A <a@example.org>\n${more}Description: a test\n`;

/** Writes the archive `name`, signed by a new key, which is in NAME.asc. */
function publish(shop: Workshop, name: string, controls: readonly string[]): void {
  const stanzas = controls.map((text) => {
    const file = `${hash("sha256", text).slice(0, 8)}.deb`;
    shop.write({ "draft/DEBIAN/control": text, [`${name}/${file}`]: "" });
    sh(shop, `chmod 755 draft/DEBIAN; SOURCE_DATE_EPOCH=1 dpkg-deb -Znone --build draft ${name}/${file}`);
    const bytes = readFileSync(shop.path(`${name}/${file}`));
    return `${text}Filename: ${file}\nSize: ${bytes.length}\nSHA256: ${hash("sha256", bytes)}\n`;
  });
  const list = stanzas.join("\n");
  const folder = `${name}/dists/bookworm`;
  const sums = `SHA256:\n ${hash("sha256", list)} ${list.length} main/binary-amd64/Packages\n`;
  shop.write({
    [`${folder}/main/binary-amd64/Packages`]: list,
    [`${folder}/Release`]: `Codename: bookworm\nDate: Wed, 01 Jan 2020 00:00:00 UTC\nArchitectures: amd64\nComponents: main\n${sums}`,
  });
  sh(
    shop,
    `export GNUPGHOME=$(mktemp -d -p "$PWD"); trap 'gpgconf --kill gpg-agent' EXIT
    gpg --batch --passphrase '' --quick-generate-key ${name} ed25519 sign never
    gpg --armor --export > ${name}.asc; gpg --yes --clearsign -o ${folder}/InRelease ${folder}/Release`,
  );
}

const specWith = (shop: Workshop, debs: string, keyring = "main.asc") =>
  shop.write({ "gnb.yaml": `${specHead("1.0", `, mirror: "file://${shop.path("main")}", keyring: ${keyring}`)}debs: ${debs}\n` });

const versionsIn = async (archive: string): Promise<string> =>
  [...((await readComponent(archive, "debs")).contents["Packages"] ?? "").matchAll(/^Package: (.*)\nVersion: (.*)/gm)]
    .map(([, name, version]) => `${name}=${version}`)
    .join(" ");

describe.skipIf(lacksTools)("packages (skipped without apt and gpg)", { timeout: 120_000 }, () => {
  it("come with all that a host needs, also one that is some updates behind", async () => {
    const shop = new Workshop();
    const clock = (version: string) => control("clock", version, `Priority: standard\nDepends: init (= ${version})\n`);
    const radio = control("radio", "1", "Depends: init (= 2), dpkg\nRecommends: manual\n");
    publish(shop, "main", [radio, control("init", "2"), clock("2"), control("dpkg", "1"), control("manual", "1")]);
    specWith(shop, "[radio]");
    const archive = await shop.build("gnb.yaml");
    // This computer has dpkg, which must not count.
    expect(await versionsIn(archive)).toBe("clock=2 dpkg=1 init=2 radio=1");
    expect((await shop.aether(`bundle inspect ${archive} --sbom`)).out).toContain(
      "pkg:deb/debian/radio@1?arch=all&distro=bookworm",
    );

    await withBundle(archive, async (source) => {
      for (const file of source.index.components[0]?.files ?? [])
        shop.write({ [`repository/${file.name}`]: await buffer(verifiedContent(source, file)) });
    });
    shop.write({
      "host/parts/role.list": `deb [trusted=yes] file://${shop.path("repository")} ./\n`,
      "host/lists/partial/.keep": "",
      "host/status": [control("init", "1"), clock("1")].map((one) => `${one}Status: install ok installed\n`).join("\n"),
    });
    const apt = `APT_CONFIG=host/apt.conf apt-get ${isolatingOptions(shop.path("host")).join(" ")} -o Dir::State::status=$PWD/host/status`;
    shop.write({ "host/apt.conf": 'Dir::Etc::Parts "/dev/null";\n' });
    expect(sh(shop, `${apt} update; ${apt} --simulate --no-remove install radio`)).toContain("Inst clock [1] (2 ");
  });

  it("stay as the lock has them, also without the archive, until --update", async () => {
    const shop = new Workshop();
    publish(shop, "main", [control("radio", "1")]);
    specWith(shop, "[radio]");
    const first = readFileSync(await shop.build("gnb.yaml"));
    rmSync(shop.path("main"), { recursive: true });
    expect(readFileSync(await shop.build("gnb.yaml", { lockMode: "locked" })).equals(first)).toBe(true);
    publish(
      shop,
      "main",
      ["1", "2", "10"].map((version) => control("radio", version)),
    );
    expect(await versionsIn(await shop.build("gnb.yaml"))).toBe("radio=1");
    expect(await versionsIn(await shop.build("gnb.yaml", { lockMode: "update" }))).toBe("radio=10");
    specWith(shop, '[{name: radio, version: "<<10"}]');
    await expect(shop.build("gnb.yaml", { lockMode: "locked" })).rejects.toThrow("is not pinned");
    expect(await versionsIn(await shop.build("gnb.yaml"))).toBe("radio=2");
    specWith(shop, '[{name: radio, version: ">=11"}]');
    await expect(shop.build("gnb.yaml")).rejects.toThrow("no version of radio is >=11");
  });

  it("are refused from an archive that another key has signed, or none, or whose files have changed", async () => {
    const shop = new Workshop();
    publish(shop, "main", [control("radio", "1", "Provides: wireless\n")]);
    publish(shop, "vendor", [control("driver", "1")]);
    const vendor = (key: string) =>
      `\napt_sources: [{name: v, url: "file://${shop.path("vendor")}", components: [main], keyring: ${key}}]`;
    specWith(shop, `[driver, radio]${vendor("main.asc")}`);
    await expect(shop.build("gnb.yaml")).rejects.toThrow("NO_PUBKEY");
    specWith(shop, `[driver]${vendor("vendor.asc")}`);
    expect(await versionsIn(await shop.build("gnb.yaml"))).toBe("driver=1");
    specWith(shop, "[wireless]");
    await expect(shop.build("gnb.yaml")).rejects.toThrow("wireless is a virtual package");
    specWith(shop, "[radio]");
    sh(shop, "for deb in main/*.deb; do echo >> $deb; done");
    await expect(shop.build("gnb.yaml")).rejects.toThrow("has the digest");
    sh(shop, "rm -r main/dists/bookworm/InRelease cache");
    await expect(shop.build("gnb.yaml")).rejects.toThrow("is not signed");
  });
});

it("a bare host checks a bundle with tar, ssh-keygen and sha256sum, and runs its launcher", { timeout: 240_000 }, () => {
  const shop = new Workshop({ "gnb.yaml": specHead().replace("amd64", process.arch === "x64" ? "amd64" : process.arch) });
  shop.write({ allowed_signers: shop.makeKey("ada") });
  const build = `"${process.execPath}" "${builtCommand}" bundle build --spec gnb.yaml --key ada`;
  const page = readFileSync(new URL("../../../../../docs/reference/role-bundle-format.md", import.meta.url), "utf8");
  const recipe = /```sh\n(tar -xf gnb-1.0.role[^`]*)```/.exec(page)?.[1];
  const printed = sh(shop, `sudo() { "$@"; }; ${build}; ${build} --locked --to again; cmp gnb-1.0.role again/*\n${recipe}`);
  expect(printed).toMatch(/Good "aether-bundle" signature for ada.*\nlauncher.tar.gz: OK\n.*\d+\.\d+\.\d+/);
});
