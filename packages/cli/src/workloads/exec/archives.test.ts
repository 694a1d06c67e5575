/** Our archives against the system's tar, through the scripts that a workload runs. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { toStreamOrder } from "@aether/core/internal/workloads/exec/order";
import type { AccessRequest } from "@aether/core/internal/workloads/exec/routes";
import { afterEach, beforeEach, expect, it } from "vitest";
import { pack } from "./pack.ts";
import { readTar, tarEnd, tarHeader, tarTypes, type TarEntry } from "@aether/node/internal/host/tar";
import { moveInto, unpack } from "./unpack.ts";

let cwd = "";
beforeEach(() => void (cwd = mkdtempSync(join(tmpdir(), "aether-cp-"))));
afterEach(() => rmSync(cwd, { recursive: true }));

const sh = (line: string): Buffer => execFileSync("sh", ["-ec", line], { cwd });
const tally = () => ({ files: 0, bytes: 0, skipped: [] });
const packed = (name: string) => Buffer.concat([...pack(join(cwd, name), tally())]);
const unpacked = (archive: Buffer) => unpack(Readable.from([archive]), join(cwd, "got"), tally());
const script = (request: AccessRequest, input?: Buffer) =>
  spawnSync("sh", toStreamOrder(request, "1").command.slice(1), { cwd, input });
const upload = (archive: Buffer, path: string, name: string) => script({ t: "upload", placement: "", path, name }, archive);
const download = (path: string) => script({ t: "download", placement: "", path });

const long = "n".repeat(200);
const oddTree = String.raw`mkdir -p tree/empty tree/${long}; cd tree; seq 999 > ${long}/${long}; ln ${long}/${long} hard; ln -s ${long}/${long} soft
  for name in -rf 'a b' '*' '$(x)' ..x .h 'é漢' "$(printf 'l\n\377')"; do echo "$name" > "./$name"; done; touch $(seq 110) run; chmod 755 run`;

it("a folder with odd names is merged into the workload, and comes back", async () => {
  sh(`mkdir -p in/tree/${long}; echo old > in/tree/run; echo > in/tree/kept; ${oddTree}`);
  expect(upload(packed("tree"), "in", "tree").status).toBe(0);
  await unpacked(download("in/tree").stdout);
  sh("rm got/kept; diff -r --no-dereference tree got; test -x got/run");
});

it.each(["gnu", "pax"])("reads the format %s", async (format) => {
  await unpacked(sh(`${oddTree}; tar --format=${format} -cf - .`));
  expect(String(sh("diff -r --no-dereference tree got"))).toBe("");
});

it.each(["-x", "a'b\" $(c)", "back\\nslash", "end\n"])("copies a file named %j", async (name) => {
  sh("echo text > file");
  upload(packed("file"), name, "file");
  await unpacked(download(name).stdout);
  expect([String(sh("cat got")), readdirSync(cwd).toSorted()]).toEqual(["text\n", [name, "file", "got"]]);
});

it("small files share the pieces of an archive, each of which costs a message", () => {
  sh("mkdir tree; cd tree; for n in $(seq 200); do echo $n > $n; done");
  expect([...pack(join(cwd, "tree"), tally())]).toHaveLength(1);
});

it("a file that shrinks after it was listed is no copy", () => {
  sh("seq 999 > file");
  const archive = pack(join(cwd, "file"), tally());
  sh("seq 9 > file");
  expect(() => [...archive]).toThrow("shrank while it was read");
});

it("states sizes above 8 GiB as tar does", async () => {
  const header = tarHeader({ name: "big", size: 10e9 });
  expect(String(spawnSync("tar", ["-tvf", "-"], { input: header }).stdout)).toContain(" 10000000000 ");
  expect((await readTar(Readable.from([header])).next()).value).toMatchObject({ size: 10e9 });
});

it.each([1100, 1536])("an archive that ends after %i bytes is no copy", async (bytes) => {
  sh("mkdir tree; echo a > tree/a; echo b > tree/b");
  expect(upload(packed("tree").subarray(0, bytes), "new", "tree").status).not.toBe(0);
  expect(readdirSync(cwd)).toEqual(["tree"]);
  await expect(unpacked(download("tree").stdout.subarray(0, bytes))).rejects.toThrow("ends too early");
});

const { folder, symlink, hardLink } = tarTypes;
it.each<[string, () => Partial<TarEntry>[]]>([
  ["..", () => [{ name: "./../outside" }]],
  ["an absolute name", () => [{ name: join(cwd, "outside") }]],
  ["a link to a folder", () => [{ name: "./up", type: symlink, link: ".." }, { name: "./up/outside" }]],
  ["a link of the same name", () => [{ name: "./a", type: symlink, link: "../outside" }, { name: "./a" }]],
  ["a hard link", () => [{ name: "./a", type: hardLink, link: "./../outside" }]],
])("refuses to leave the target by %s", async (_how, entries) => {
  sh("echo mine > outside");
  const archive = Buffer.concat([...[{ name: "./", type: folder }, ...entries()].map(tarHeader), tarEnd]);
  await expect(unpacked(archive)).rejects.toThrow(/leads outside|EEXIST/);
  expect(String(sh("cat outside"))).toBe("mine\n");
});

it("does not follow a link that an earlier copy left", () => {
  sh("mkdir -p new/up old outside; echo > new/up/x; ln -s ../outside old/up");
  expect(() => moveInto(Buffer.from(`${cwd}/new`), Buffer.from(`${cwd}/old`))).toThrow("is no folder");
  expect(readdirSync(join(cwd, "outside"))).toEqual([]);
});
