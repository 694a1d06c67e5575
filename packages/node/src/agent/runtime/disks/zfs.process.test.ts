/** zfs-fuse in the test guest has no zvols. Here a script stands in that knows only the forms of zfs-create(8), zfs-get(8) and zfs-set(8). */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { ZfsDriver } from "./zfs.ts";

const script = `#!/bin/sh
cd "$(dirname "$0")"
case "$*" in
  "list -H -o name -t filesystem,volume -r tank") find tank 2>/dev/null || echo tank ;;
  "create -s -V "*) mkdir tank || exit 1; echo $4 >size; (sleep 0.3; ln -s ../size $5) >/dev/null 2>&1 & ;;
  "get -H -p -o value type tank/vm") echo volume ;;
  "get -H -p -o value volsize tank/vm") cat size ;;
  "set volsize="*" tank/vm") echo $2 | cut -d= -f2 >size ;;
  *) exit 2 ;;
esac
`;

it("a machine's zvol is made in whole blocks, awaited, grown and never shrunk", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-zfs-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "zfs"), script, { mode: 0o700 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  const driver = new ZfsDriver("tank", folder);
  const mibAfter = async (bytes: number) =>
    Number(readFileSync((await driver.attach("vm", bytes, "device")).path, "utf8")) / 2 ** 20;
  expect([await mibAfter(1e7), await mibAfter(1e8), await mibAfter(1e7)]).toEqual([10, 96, 96]);
  await expect(driver.attach("vm", 1e7, "folder")).rejects.toThrow("cannot be a folder");
});
