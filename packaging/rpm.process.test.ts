/** The RPM of this computer's processor, read and installed by the real rpm. The root is a throwaway overlay of this computer's. */
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Arch } from "./platform.ts";
import { hasRpmbuild, makeRpm } from "./rpm.ts";

const root = resolve(import.meta.dirname, "..");
const folder = mkdtempSync(join(tmpdir(), "aether-rpms-"));
const timeout = 180_000;
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function make(): string {
  const out = mkdtempSync(join(folder, "out-"));
  return makeRpm({ root, arch: process.arch as Arch, version: "1.2.3", date: 1_700_000_000, compression: "none", folder: out });
}

/** The root's systemctl only notes what it is asked. Debian's libraries are in no database of rpm, so dependencies are not checked. */
const lifeCycle = String.raw`set -e
mount -t tmpfs none "$0"
mkdir "$0/upper" "$0/work" "$0/root"
root=$0/root
mount -t overlay -o "lowerdir=/,upperdir=$0/upper,workdir=$0/work" none "$root"
mount -t tmpfs none "$root/run"
mount --rbind /dev "$root/dev"
mkdir -p "$root/run/systemd/system"
rm -rf "$root/usr/bin/systemctl" "$root"/var/lib/aether*
printf '#!/bin/sh\necho "systemctl $*"\n' >"$root/usr/bin/systemctl"
chmod +x "$root/usr/bin/systemctl"
manage() { rpm --root "$root" --dbpath /var/lib/rpm --nodeps "$@"; }
echo "== install"; manage --install "$1"
manage --verify aether
chroot "$root" /usr/bin/aether version
chroot "$root" stat -c '%U %a' /var/lib/aether
echo data >"$root/var/lib/aether/log"
echo "== upgrade"; manage --upgrade --replacepkgs "$1"
echo "== erase"; manage --erase aether
cat "$root/var/lib/aether/log"
[ -e "$root/usr/lib/aether" ] || echo gone`;

describe.skipIf(!hasRpmbuild())("the RPM (skipped without rpmbuild)", { timeout }, () => {
  let file = "";
  beforeAll(() => void (file = make()), timeout);
  const rpm = (...words: readonly string[]) =>
    spawnSync("rpm", ["--dbpath", join(folder, "database"), ...words, file], { encoding: "utf8" }).stdout;

  it("has whole digests, and names what it needs", () => {
    expect(rpm("--checksig")).toContain("digests OK");
    expect(rpm("-qp", "--requires")).toContain("libc.so.6(GLIBC_2.28)(64bit)");
    expect(rpm("-qp", "--requires")).toContain("libatomic.so.1()(64bit)");
    expect(rpm("-qp", "--info")).toContain("\n\nThe package brings the Node.js that it runs on.");
    expect(rpm("-qp", "--licensefiles")).toContain("/usr/share/licenses/aether/LICENSE");
  });

  it.skipIf(process.getuid?.() !== 0)(
    "is installed, restarts only agents at an upgrade, and leaves the data when it goes",
    () => {
      const words = ["--mount", "sh", "-c", lifeCycle, mkdtempSync(join(folder, "root-")), file];
      const { status, stdout, stderr } = spawnSync("unshare", words, { encoding: "utf8" });
      expect(status, stdout + stderr).toBe(0);
      const [, installed, upgraded, erased] = stdout.split(/^== \w+\n/m);
      expect(installed).toMatch(/^systemctl daemon-reload\naether \d[^]*\naether 700\n$/);
      expect(upgraded?.match(/^systemctl (?!daemon-reload).*/gm)).toEqual(["systemctl try-restart aether-agent*.service"]);
      expect(erased).toMatch(/^systemctl stop aetherd.service[^]*\ndata\ngone\n$/);
    },
  );

  it("is the same, byte for byte, when it is made again", () => {
    expect(hash("sha256", readFileSync(make()))).toBe(hash("sha256", readFileSync(file)));
  });
});
