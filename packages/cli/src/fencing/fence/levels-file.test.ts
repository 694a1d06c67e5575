import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { afterAll, expect, it } from "vitest";
import { SetFenceLevels } from "@aether/core/internal/fencing/levels/commands";
import { readFenceLevelsFile } from "./levels-file.ts";

const root = join(import.meta.dirname, "../../../../..");
const folder = mkdtempSync(join(tmpdir(), "aether-levels-"));
afterAll(() => rmSync(folder, { recursive: true }));

function read(content: string | Buffer) {
  writeFileSync(join(folder, "box.toml"), content);
  return readFenceLevelsFile(join(folder, "box.toml"));
}
const faultsIn = (text: string) =>
  read(text).then(
    () => "",
    (error: Error) => error.message.replaceAll(`${folder}/`, ""),
  );
const fromDocs = /```toml\n([^]*?)```/.exec(readFileSync(join(root, "docs/guides/fencing/fencing.md"), "utf8"))?.[1] ?? "";
const certificate = new X509Certificate(rootCertificates[0] ?? "");

it.each([
  ["server", ["redfish", "ipmi", "lease"]],
  ["outlets", ["outlet"]],
])("reads the example %s, also as Windows saves it", async (name, types) => {
  const text = readFileSync(join(root, `fixtures/fences/${name}.toml`), "utf8");
  const levels = await read(text);
  expect(SetFenceLevels.of("box", { levels }).levels?.map(({ type }) => type)).toEqual(types);
  expect(await read(Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`, "utf16le"))).toEqual(levels);
});

it("takes only the certificates of a ca file, and a fingerprint as OpenSSL prints it", async () => {
  for (const content of [certificate.raw, `a private key\r\n${certificate.toString().replaceAll("\n", "\r\n")}`]) {
    writeFileSync(join(folder, "bmc-ca.pem"), content);
    expect((await read(fromDocs))[0]).toMatchObject({ ca: certificate.toString() });
  }
  const [pinned] = await read(fromDocs.replace(/ca = .*/, `fingerprint = "sha256 Fingerprint=${"AB:".repeat(31)}AB"`));
  expect(pinned).toMatchObject({ fingerprint: `sha256:${"ab".repeat(32)}` });
});

it("tells all faults at once", async () => {
  const text = `[[levels]]
type = "redfish"
url = "https://root:hunter2@bmc"
username = "root"
password = "hunter2"
ca = "box.toml"
[[levels]]
type = "lease"
[[levels]]
type = "ilo"
[[levels]]
type = "outlet"
outlets = []`;
  expect(await faultsIn(text)).toMatchInlineSnapshot(`
    "7 faults in box.toml:
      box.toml:3:1: url: expected https://HOST[:PORT][/PATH], without user or password
      box.toml:4:1: username is not known here; did you mean user?
      box.toml:5:1: password: expected a reference such as \${secrets:bmc/password}; a password itself is never stored
      box.toml:6:1: ca: box.toml holds no certificate, or a damaged one
      box.toml:7:3: by is missing
      box.toml:10:1: type must be one of provider, redfish, ipmi, outlet, chassis, lease
      box.toml:13:1: expected 1 to 4 tables, each below a line [[levels.outlets]]"
  `);
});

it.each(["hunter2", '"hunter2', "“hunter2”", '["hunter2"]', '"hunter2\\q"'])(
  "refuses the password %s without repeating it",
  async (value) => {
    const message = await faultsIn(fromDocs.replace(/"\$.*/, value));
    expect(message).toContain("box.toml:5:");
    expect(message).not.toContain("hunter");
  },
);

it("takes no levels only when the file says so", async () => {
  expect(await read("levels = []")).toEqual([]);
  expect(await faultsIn("")).toContain("[[levels]]");
  expect(await faultsIn('[[level]]\ntype = "provider"')).toContain("did you mean levels?");
});

it("refuses a secret that no member would send", async () => {
  const text = '[[levels]]\ntype = "ipmi"\nhost = "bmc"\nuser = "root"\npassword = "${secrets:cluster/secret}"';
  expect(await faultsIn(text)).toContain("a secret under bmc/, pdu/ or chassis/");
});

it("takes a number in quotes", async () => {
  const text = '[[levels]]\ntype = "ipmi"\nhost = "bmc.example.org"\nport = "6230"\nuser = "1"\npassword = "${secrets:bmc/a}"';
  expect(await read(text)).toMatchObject([{ port: 6_230, user: "1" }]);
});
