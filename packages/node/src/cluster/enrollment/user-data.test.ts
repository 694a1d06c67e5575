/** What a new machine is given, and the script that it runs: by the shells and tools that read them where these are installed. */
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { inspect } from "node:util";
import { make as redact, value as reveal } from "effect/Redacted";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { joinFileText, type JoinFile } from "./join-file.ts";
import { parseBundleUrl, paths, startScript, unit, type ProgramSource } from "./start-script.ts";
import { deriveJoinToken } from "./join-token.ts";
import { readUserData } from "./testing/read-user-data.ts";
import { withMemberAgent, userDataOf, anyReleaseConfig } from "./user-data.ts";
import { firstBootConfig } from "./first-boot.ts";

const who = { clusterId: "00112233445566778899aabbccddeeff", node: "n1", attempt: 1 };
const token = deriveJoinToken(redact("a cluster secret"), who);
const joinFile: JoinFile = {
  cluster: { id: who.clusterId, name: "c".repeat(40) },
  node: "n".repeat(22),
  attempt: 1,
  port: 7400,
  caFingerprint: "ab".repeat(32),
  token,
};
const bundle = { url: `https://example.com/${"x".repeat(200)}/aether.tar.gz?a=b&c='d'`, sha256: "0f".repeat(32) };

const ofMember = (source: ProgramSource, hasAgent = false) =>
  userDataOf(
    firstBootConfig({ role: "member", hasAgent, node: withMemberAgent(anyReleaseConfig(joinFile, source), hasAgent) }, undefined),
  );

it("a member without an agent is kept from needrestart", () => {
  expect(reveal(ofMember(bundle))).toContain("override_rc");
});

describe("a join token", () => {
  it("is the same for who holds the secret, and another for each cluster, node and attempt", () => {
    const of = (secret: string, change: Partial<typeof who>): string =>
      reveal(deriveJoinToken(redact(secret), { ...who, ...change }));
    expect(of("a cluster secret", {})).toBe(reveal(token));
    const others = [of("b", {}), of("a cluster secret", { node: "n2" }), of("a cluster secret", { attempt: 2 })];
    const all = new Set([reveal(token), ...others, of("a cluster secret", { clusterId: "f".repeat(32) })]);
    expect(all.size).toBe(5);
    expect(() => deriveJoinToken(redact(""), who)).toThrow(RangeError);
  });

  it("is computed by the published rule", () => {
    // HKDF-SHA256("a cluster secret", "aether/ticket/v1", the JSON of id, node and attempt, 32 bytes), computed apart from this code
    // with Python's hmac module.
    expect(reveal(token)).toBe("8FAor1UKGvINI8hgFWTYyeNIdsDoAV89c5DHYVLwbgA");
  });
});

describe("user data", () => {
  it("is small enough for every vendor, with long names too, and the same each time", () => {
    const text = reveal(ofMember(bundle));
    expect(text.startsWith("#cloud-config\n{")).toBe(true);
    expect(Buffer.byteLength(text)).toBeLessThan(6 * 1024);
    expect(reveal(ofMember(bundle))).toBe(text);
    expect(text).toMatch(/^[\n\x20-\x7e]*$/);
  });

  it("never changes, so that an attempt outlasts an upgrade", () => {
    const digest = createHash("sha256").update(reveal(userDataOf(anyReleaseConfig(joinFile, null))));
    expect(digest.digest("hex")).toBe("9d76b51933772213a4804f10b8b8383dfadf84aeabb426bd0c67887375ad3297");
  });

  it("shows its join token to nobody but the machine's root", () => {
    const userData = ofMember(bundle);
    expect(inspect(userData) + JSON.stringify({ userData })).not.toContain(reveal(token));
    const holders = readUserData(userData).write_files.filter((file) => file.content.includes(reveal(token)));
    expect(holders.map(({ path, permissions }) => [path, permissions])).toEqual([["/etc/aether/join.json", "0600"]]);
  });

  it("of somebody else is not read, and not repeated", () => {
    for (const text of ["#!/bin/sh\nplanted", "#cloud-config\n{planted", '#cloud-config\n{"bootcmd":["planted"]}']) {
      expect(() => readUserData(redact(text))).toThrow(/^(?!.*planted)the user data is/);
    }
  });

  const cloudInit = spawnSync("cloud-init", ["--version"]).status === 0;
  it.skipIf(!cloudInit)("is a cloud-config to cloud-init (skipped where it is not installed)", () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-user-data-"));
    const file = join(folder, "user-data");
    writeFileSync(file, reveal(ofMember(bundle)));
    const judged = spawnSync("cloud-init", ["schema", "--config-file", file], { encoding: "utf8" });
    writeFileSync(file, reveal(ofMember(bundle)).replace('"0600"', "600"));
    const broken = spawnSync("cloud-init", ["schema", "--config-file", file], { encoding: "utf8" });
    rmSync(folder, { recursive: true });
    expect([judged.status, judged.stdout + judged.stderr]).toEqual([0, expect.stringContaining("Valid")]);
    expect(broken.status).not.toBe(0);
  });
});

describe("the line for a bundle", () => {
  it.each([
    ["https://example.com/aether.tar.gz", true],
    ["https://example.com:8443/a/b?c=d%20&e=(f)", true],
    ["http://127.0.0.1:4000/aether.tar.gz", true],
    ["http://[::1]:4000/a", true],
    ["http://example.com/aether.tar.gz", false],
    ["http://127.0.0.1.example.com/a", false],
    ["ftp://example.com/a", false],
    ["https://example.com/a b", false],
    ["https://example.com/a\nb", false],
  ])("%j is one: %s", (url, good) => {
    expect(parseBundleUrl(`${url}#sha256=${"0f".repeat(32)}`)).toEqual(good ? { url, sha256: "0f".repeat(32) } : null);
    for (const end of ["", "#sha256=", `#sha256=${"0F".repeat(32)}`, `#md5=${"0f".repeat(32)}`])
      expect(parseBundleUrl(url + end)).toBeNull();
  });
});

describe("the start script", () => {
  let root = "";
  let answers: (Buffer | null)[] = [];
  let asked: number = 0;
  const server = createServer((_req, res) => {
    const next = answers[Math.min(asked, answers.length - 1)];
    asked += 1;
    if (next === null || next === undefined) res.writeHead(503).end("not now");
    else res.end(next);
  });
  let url = "";

  beforeEach(async () => {
    root = mkdtempSync(join(tmpdir(), "aether-start-"));
    answers = [];
    asked = 0;
    if (!server.listening) await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/aether.tar.gz`;
  });
  afterEach(() => {
    rmSync(root, { recursive: true, force: true });
    server.close();
  });

  const tarball = (says: string): { readonly bytes: Buffer; readonly sha256: string } => {
    const made = mkdtempSync(join(tmpdir(), "aether-tarball-"));
    mkdirSync(join(made, "aether/bin"), { recursive: true });
    writeFileSync(join(made, "aether/bin/node"), says, { mode: 0o755 });
    const bytes = execFileSync("tar", ["-cz", "-C", made, "aether"]);
    rmSync(made, { recursive: true });
    return { bytes, sha256: createHash("sha256").update(bytes).digest("hex") };
  };
  const run = (script: string, tools: readonly string[] = []) => {
    const file = join(root, "start.sh");
    writeFileSync(file, script);
    const PATH = tools.length === 0 ? process.env["PATH"] : toolbox(tools);
    return new Promise<{ readonly status: number | null; readonly output: string }>((resolve) => {
      const child = execFile(
        "/bin/sh",
        [file, "bundle"],
        { env: { PATH, AETHER_ROOT: root, AETHER_RETRY_S: "0" } },
        (error, _out, output) => resolve({ status: error === null ? 0 : (child.exitCode ?? 1), output }),
      );
    });
  };
  /** A PATH with these programs and no others. */
  const toolbox = (tools: readonly string[]): string => {
    const bin = join(root, "tools");
    mkdirSync(bin);
    for (const tool of [
      ...tools,
      "sha256sum",
      "cut",
      "rm",
      "mkdir",
      "tar",
      "gzip",
      "sync",
      "find",
      "mv",
      "sleep",
      "dirname",
      "cat",
    ]) {
      // A python of pyenv's is a script that needs a shell of its own and more.
      const interpreter = tool === "python3" ? "python3" : "/bin/sh";
      const printPath = tool === "python3" ? "import sys; print(sys.executable)" : `command -v ${tool}`;
      symlinkSync(execFileSync(interpreter, ["-c", printPath], { encoding: "utf8" }).trim(), join(bin, tool));
    }
    return bin;
  };
  const installed = (): string => readFileSync(join(root, "opt/aether/bin/node"), "utf8");

  it("fetches again after a refusal and after another file than was promised, and unpacks what has the digest", async () => {
    const { bytes, sha256 } = tarball("one");
    answers = [null, Buffer.from("<html>welcome to the hotel"), bytes.subarray(0, 100), bytes];
    const { status, output } = await run(startScript({ url, sha256 }, 2));
    expect([status, installed(), asked]).toEqual([0, "one", 4]);
    expect(output).toContain("try 3 of 30");
    expect(statSync(join(root, "opt/aether/bin/node")).mode & 0o111).not.toBe(0);
    expect((await run(startScript({ url, sha256 }, 2))).status).toBe(0);
    expect(asked, "what is there is not fetched again").toBe(4);
  });

  it.each([true, false])("says that Node does not run, and fetches only once (with an agent: %s)", async (hasAgent) => {
    const runWith = (node: string) => {
      const { bytes, sha256 } = tarball(node);
      answers = [bytes];
      const files = readUserData(ofMember({ url, sha256 }, hasAgent)).write_files;
      return () => run(files.find(({ path }) => path.endsWith("start.sh"))?.content ?? "");
    };
    const foreign = runWith("\u007FELF\0");
    await foreign();
    expect([await foreign(), asked]).toEqual([
      { status: 1, output: expect.stringContaining("does not run on this machine (") },
      1,
    ]);
    expect(await runWith("#!/bin/sh\n")()).toEqual({ status: 0, output: "" });
  });

  it("replaces another bundle, and goes on where it was killed between any two steps", async () => {
    const one = tarball("one");
    const two = tarball("two");
    answers = [one.bytes];
    await run(startScript({ url, sha256: one.sha256 }, 2));
    mkdirSync(join(root, "opt/aether.new/bin"), { recursive: true });
    writeFileSync(join(root, "opt/aether.new/bin/half"), "");
    writeFileSync(join(root, "opt/aether.tar.gz"), "half");
    answers = [two.bytes];
    expect((await run(startScript({ url, sha256: two.sha256 }, 2))).status).toBe(0);
    expect([installed(), existsSync(join(root, "opt/aether/bin/half")), existsSync(join(root, "opt/aether.tar.gz"))]).toEqual([
      "two",
      false,
      false,
    ]);
  });

  it.each([
    ["knows --join", "echo --join --birth", "--join", 2],
    ["is older", "echo --birth", "--birth", 1],
    ["does not answer", "false", "--birth", 1],
  ] as const)("gives an aetherd that %s a join file that it reads", (_, help, option, version) => {
    const named = { ...joinFile, node: "token" };
    const node = {
      path: `${paths.home}/bin/node`,
      permissions: "0755",
      content: `#!/bin/sh\ncase $* in *--help) ${help} ;; *) printf '%s\\n' "$@" ;; esac`,
    };
    for (const { path, permissions, content } of [...anyReleaseConfig(named, null).write_files, node]) {
      mkdirSync(dirname(root + path), { recursive: true });
      // Written by another process: a file that a thread of this one has open cannot be run.
      execFileSync("/bin/sh", ["-c", 'cat >"$0" && chmod "$1" "$0"', root + path, permissions], { input: content });
    }
    mkdirSync(root + paths.state, { recursive: true });
    const env = { PATH: process.env["PATH"], AETHER_ROOT: root };
    const args = execFileSync("/bin/sh", [root + paths.script, "run"], { env, encoding: "utf8" });
    const [given, file = ""] = args.trim().split("\n").slice(-2);
    expect([given, readFileSync(file, "utf8"), statSync(file).mode & 0o777]).toEqual([
      option,
      joinFileText(named, version),
      0o600,
    ]);
  });

  it("gives up after thirty tries, and has unpacked nothing", async () => {
    answers = [Buffer.from("something else")];
    const { status } = await run(startScript({ url, sha256: "0".repeat(64) }, 2));
    expect([status, asked, existsSync(join(root, "opt/aether"))]).toEqual([1, 30, false]);
  });

  it("needs no URL where the image has the bundle, and says so where it has not", async () => {
    const none = await run(startScript(null, 2));
    expect([none.status, none.output]).toEqual([1, expect.stringContaining("no bundle in")]);
    mkdirSync(join(root, "opt/aether/bin"), { recursive: true });
    writeFileSync(join(root, "opt/aether/bin/node"), "", { mode: 0o755 });
    writeFileSync(join(root, "opt/aether/aetherd.js"), "");
    expect((await run(startScript(null, 2))).status).toBe(0);
  });

  it.for(["wget", "python3"])("fetches with %s where there is no curl", async (tool, { skip }) => {
    skip(spawnSync(tool, ["--version"]).status !== 0, `${tool} is not installed`);
    const { bytes, sha256 } = tarball(tool);
    answers = [bytes];
    const { status, output } = await run(startScript({ url, sha256 }, 2), [tool]);
    expect([output, status, installed()]).toEqual(["", 0, tool]);
  });

  it.skipIf(spawnSync("shellcheck", ["--version"]).status !== 0)(
    "is clean to shellcheck (skipped where it is not installed)",
    () => {
      const judged = spawnSync("shellcheck", ["-s", "sh", "-"], { input: startScript(bundle, "any-release"), encoding: "utf8" });
      expect(judged.stdout).toBe("");
    },
  );

  it.skipIf(spawnSync("systemd-analyze", ["--version"]).status !== 0)(
    "has a unit that systemd reads (skipped where it is not installed)",
    () => {
      const file = join(root, "aetherd.service");
      // Of what the unit names nothing is installed here, and that is all that may be wrong with it.
      writeFileSync(
        file,
        unit(["--max-semi-space-size=16"], 2).replace(`${paths.home}/bin/node`, "/bin/sh").replace(paths.script, "/dev/null"),
      );
      const judged = spawnSync("systemd-analyze", ["verify", "--man=no", file], { encoding: "utf8" });
      const about = judged.stderr.split("\n").filter((line) => line.includes("aetherd.service"));
      expect(about).toEqual([]);
      writeFileSync(file, unit([], 2).replace("Restart=", "Restrat="));
      expect(spawnSync("systemd-analyze", ["verify", "--man=no", file], { encoding: "utf8" }).stderr).toContain("Restrat");
    },
  );
});
