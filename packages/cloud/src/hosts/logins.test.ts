/** The remote commands run in this computer's sh, behind stand-ins for ssh and sudo. */
import { hash, randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { toHost } from "@aether/core/internal/config/hosts-settings";
import { readParts } from "@aether/system/internal/read-parts";
import { expect, it, onTestFinished } from "vitest";
import { Logins } from "./logins.ts";

const password = "c2VzYW1l";

/** As sudo(8), it leaves its input alone where a rule needs no password. */
const sudo = `[ "$2" = -n ] && { echo "sudo: a password is required" >&2; exit 1; }
shift 4
[ -e "$HOME/nopasswd" ] || { read -r given; [ "$given" = ${password} ] || exit 1; }
exec "$@"`;

function openLogins() {
  const folder = mkdtempSync(join(tmpdir(), "aether-logins-"));
  const programs = { ssh: 'while [ "$1" != -- ]; do shift; done; exec sh -c "$3"', id: "echo 1000", sudo };
  for (const [name, text] of Object.entries(programs)) writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const terminal = { announce: () => undefined, askHidden: () => Promise.resolve(password) };
  const logins = new Logins({ PATH: `${folder}:/usr/bin:/bin`, HOME: folder }, terminal);
  onTestFinished(() => logins.close().then(() => rmSync(folder, { recursive: true })));
  const host = { ...toHost({ address: "mast" }, 0), login: "careful@mast" };
  return { folder, logins, host };
}

it("a file that is read into one buffer arrives whole, also at a script that reads late", async () => {
  const { folder, logins, host } = openLogins();
  const bytes = randomBytes(3_500_000);
  writeFileSync(join(folder, "bundle"), bytes);
  const printed = await logins.run(host, "install", "sleep 0.2; sha256sum", readParts(join(folder, "bundle")));
  expect(printed).toContain(hash("sha256", bytes));
});

it("a script ends when its input cannot be read, and may end without reading all", async () => {
  const { folder, logins, host } = openLogins();
  expect(await logins.run(host, "install", "wc -c", readParts(join(folder, "missing")))).toBe("0\n");
  writeFileSync(join(folder, "bundle"), Buffer.alloc(3_500_000));
  const refusing = logins.run(host, "install", "echo no room >&2; exit 1", readParts(join(folder, "bundle")));
  await expect(refusing).rejects.toThrow("no room");
});

it("the password is not taken for the script when sudo stops asking for it, as after a role's rule", async () => {
  const { logins, host } = openLogins();
  expect(await logins.run(host, "install", 'touch "$HOME/nopasswd"; cat', Readable.from(["first"]))).toBe("first");
  expect(await logins.run(host, "join", "cat", Readable.from(["second"]))).toBe("second");
});
