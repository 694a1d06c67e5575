/** From real repositories to the rules: what a commit can and cannot make the leader do. */
import { randomBytes } from "node:crypto";
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { plainSpec, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { canRunSshd, makeSshKey, startSshd } from "../../agent/storage/backup/testing/servers.ts";
import { digestOfFile } from "../../agent/workloads/artifacts/folder.ts";
import { packFolder } from "../../workloads/artifacts/pack-folder.ts";
import { requireAllowed } from "../open-repository.ts";
import { Mirror } from "./mirror.ts";
import { Leader } from "./testing/leader.ts";
import { encryptWithSops, hasSops, Upstream } from "./testing/upstream.ts";

const top = mkdtempSync(join(tmpdir(), "aether-git-"));
afterAll(() => rmSync(top, { recursive: true }));
const { signal } = new AbortController();
const reference = (name: string): string => `\${secrets:aether-git/${name}}`;
const web = { "live/web.toml": workloadText() };

describe("fetching", { timeout: 120_000 }, () => {
  it("by HTTPS needs the authority and the token, takes only what is new, and shows neither", async () => {
    const leader = new Leader();
    const server = await serveGit(leader.folder, { tls: true, user: "aether", token: "planted" });
    onTestFinished(() => server.close());
    const url = `${server.url}fleet`;
    const token = reference("token");
    const { ca } = server;
    leader.upstream.commit("history", { old: randomBytes(300_000) });
    leader.upstream.commit("one", { ...web, old: null, large: randomBytes(100_000) });
    leader.configure({ url });
    expect(await leader.sync()).toContain("give --ca");
    leader.secrets.set(token, "planted-wrong");
    leader.configure({ url, ca, token });
    expect(await leader.sync()).toBe("unreachable: the server wants another login: check --token and --user");
    leader.secrets.set(token, "planted\n");
    expect([await leader.sync(), await leader.push("two", { "live/db.toml": workloadText() })]).toEqual([
      "applied one",
      "applied two",
    ]);
    const packs = join(leader.folder, "copy/repository/objects/pack");
    const sizes = readdirSync(packs).flatMap((name) =>
      name.endsWith(".pack") ? Math.round(statSync(join(packs, name)).size / 100_000) : [],
    );
    expect([sizes.toSorted((a, b) => a - b), readdirSync(join(leader.folder, "copy"))]).toEqual([[0, 1], ["repository"]]);
    const entries = leader.entries;
    const asked = server.asked.length;
    await leader.sync();
    expect([leader.entries, server.asked.slice(asked)]).toEqual([entries, ["GET /fleet/info/refs"]]);
    await server.close();
    await leader.sync();
    await leader.sync();
    expect([leader.entries, leader.shown.state]).toEqual([entries + 1, "unreachable"]);
  });

  it.skipIf(!canRunSshd())("by ssh takes only the named key of the server", async () => {
    const leader = new Leader();
    const folder = mkdtempSync(join(top, "sshd-"));
    const user = makeSshKey(join(folder, "user"));
    const host = makeSshKey(join(folder, "host"));
    const server = await startSshd(folder, `git-upload-pack '${leader.upstream.folder}'`);
    onTestFinished(() => server.stop());
    leader.upstream.commit("one", web);
    const attempt = (key: string, known: string): Promise<string> => {
      leader.secrets.set(reference("key"), key.trim().replaceAll("\n", "\r\n"));
      leader.configure({
        url: `ssh://root@127.0.0.1:${server.port}/fleet`,
        sshKey: reference("key"),
        knownHosts: `[127.0.0.1]:${server.port} ${known}`,
      });
      return leader.sync();
    };
    expect(await attempt(user.secret, user.known)).toContain("not among --known-hosts");
    expect(await attempt(host.secret, host.known)).toContain("does not take --ssh-key");
    expect([await attempt(user.secret, host.known), existsSync(join(leader.folder, "copy/access"))]).toEqual([
      "applied one",
      false,
    ]);
  });

  it("names the package of a program that the leader lacks", async () => {
    const leader = new Leader();
    const path = process.env["PATH"] ?? "";
    const git = path.split(":").find((each) => existsSync(join(each, "git"))) ?? "";
    onTestFinished(() => void (process.env["PATH"] = path));
    process.env["PATH"] = leader.folder;
    expect(await leader.sync()).toContain("has no git; install it on every member: apt-get install git");
    symlinkSync(join(git, "git"), join(leader.folder, "git"));
    leader.secrets.set(reference("key"), "key");
    leader.configure({ url: "ssh://git@127.0.0.1:1/fleet", sshKey: reference("key"), knownHosts: "none" });
    expect(await leader.sync()).toContain("has no ssh; install it on every member: apt-get install openssh-client");
  });

  it("finds a rewound branch, also on a new leader, and a long history in between", async () => {
    const leader = new Leader({}, "--object-format=sha256");
    const first = leader.upstream.commit("one", web);
    await leader.push("two");
    for (let n = 0; n < 70; n++) leader.upstream.git("commit", "-q", "--allow-empty", "-m", "between");
    leader.repository = leader.open();
    expect(await leader.push("far")).toBe("applied far");
    leader.upstream.git("reset", "-q", "--hard", first);
    expect(await leader.sync()).toContain("waiting: the history was rewound");
    leader.repository = leader.open();
    expect(await leader.push("rewritten")).toContain("waiting: the history was rewound");
    leader.must({ type: "ApproveGitCommit", id: "fleet", digest: leader.shown.waiting?.digest });
    expect(await leader.sync()).toBe("applied rewritten");
  });

  it("follows a tag, but not a name that is also a branch", async () => {
    const leader = new Leader({ ref: "live" });
    expect(await leader.push("one", web)).toBe("unreachable: the repository has no branch or tag live");
    leader.upstream.git("tag", "-m", "a release", "live");
    expect(await leader.push("two")).toBe("applied one");
    leader.upstream.git("branch", "live");
    expect(await leader.sync()).toContain("both a branch and a tag");
  });

  it("gives up a repository that is too large, and leaves nothing of it", async () => {
    const { folder, upstream } = new Leader();
    upstream.commit("large", { large: randomBytes(200_000) });
    const mirror = new Mirror({
      folder: join(folder, "m"),
      spec: { ...plainSpec, url: upstream.url },
      lookUp: async () => "",
      signal,
      bytesMax: 100_000,
    });
    await expect(mirror.fetch(await mirror.findHead(), null)).rejects.toThrow("the branch takes more than");
    expect(readdirSync(join(folder, "m"))).toEqual([]);
  });
});

describe("a commit", { timeout: 120_000 }, () => {
  it("needs the signature of a signer, over exactly its content", async () => {
    const keys = mkdtempSync(join(top, "keys-"));
    const ada = makeSshKey(join(keys, "ada")).known.split(" ").slice(0, 2).join(" ");
    makeSshKey(join(keys, "eve"));
    const leader = new Leader({ signers: [{ principals: "ada", key: ada }] });
    const { upstream } = leader;
    expect(await leader.push("one", web)).toBe("refused: the commit is not signed");
    expect(await leader.push("two", {}, `-S${keys}/eve`)).toContain("is not among the signers");
    expect(await leader.push("three", {}, "-m", "gpgsig in the text\n\n more", `-S${keys}/ada`)).toBe("applied three");
    expect(leader.shown.applied?.commit).toMatchObject({ signer: "ada", author: "Ada Ünïcode" });
    upstream.commit("four", {}, `-S${keys}/ada`);
    writeFileSync(join(keys, "altered"), `${upstream.git("cat-file", "commit", "HEAD").replace("four", "five")}\n`);
    upstream.git("reset", "-q", "--hard", upstream.git("hash-object", "-t", "commit", "-w", join(keys, "altered")));
    expect(await leader.sync()).toContain("ada signed something else");
  });

  it("reaches nothing outside of itself, and says why", async () => {
    const leader = new Leader();
    const { upstream, folder } = leader;
    writeFileSync(join(folder, "outside"), "planted");
    await leader.push("good", web);
    const good = upstream.git("rev-parse", "HEAD");
    const entries = leader.entries;
    const link = (target: string, path: string) => () => symlinkSync(target, join(upstream.folder, path));
    const submodule = () => new Upstream(join(upstream.folder, "live/app/lib")).commit("lib", { a: "a" });
    const included = (path: string) => `[[files]]\npath = "a"\nsource = "${path}"`;
    const cases: readonly (readonly [string, string, (() => unknown)?])[] = [
      ["replicas = ", "live/web.toml:2:"],
      ['environment = { A = "${env:PATH}" }', "${env:PATH} is not set"],
      [included("../../outside"), "it lies outside of the repository"],
      [included(join(folder, "outside")), "it lies outside of the repository"],
      ['artifact = "~/outside"', "there is no file ~/outside"],
      [included("link"), "live/link is a symbolic link", link("../../outside", "live/link")],
      ['artifact = "./up/outside"', "live/up is a symbolic link", link("../..", "live/up")],
      ["", "live/db.toml is a symbolic link", link("web.toml", "live/db.toml")],
      ['artifact = "."', "which leads out of the folder", link("../../outside", "live/link")],
      ['artifact = "./app"', "live/app/lib is a submodule", submodule],
      [
        'artifact = "./lfs.jar"',
        "a pointer of Git LFS",
        () =>
          writeFileSync(
            join(upstream.folder, "live/lfs.jar"),
            "version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 1\n",
          ),
      ],
      [
        'artifact = "./sealed.jar"',
        "encrypted by git-crypt",
        () => writeFileSync(join(upstream.folder, "live/sealed.jar"), "\0GITCRYPT\0twelve bytes and the ciphertext"),
      ],
      ['[build]\ncontext = "."', "runs no [build]"],
      ["", "no command says what in it to run", () => writeFileSync(join(upstream.folder, "live/a.toml"), 'artifact = "."')],
      [
        'env_file = "app.sops.env"',
        "app.sops.env: this file is encrypted with SOPS",
        () => writeFileSync(join(upstream.folder, "live/app.sops.env"), "A=ENC[AES256_GCM,data:AA==]\nsops_mac=\n"),
      ],
      ["", "live/db.toml:1:1: this file declares nothing", () => writeFileSync(join(upstream.folder, "live/db.toml"), "")],
      ['artifact = "nothing"', 'there is no artifact "nothing"'],
      ["", "the source has no key for SOPS files", () => writeFileSync(join(upstream.folder, "live/a.sops.yaml"), "a: b")],
    ];
    for (const [keys, fault, prepare] of cases) {
      prepare?.();
      expect(await leader.push(fault, { "live/web.toml": workloadText(keys) })).toMatch(/^refused: /);
      expect(leader.shown.reason).toContain(fault);
      expect(leader.shown.refused?.faults[0]?.setting).toBe(fault.includes("no key for SOPS") ? "ageKey" : undefined);
      rmSync(join(upstream.folder, "live"), { recursive: true });
      upstream.git("checkout", "-q", good, "--", "live");
    }
    expect(await leader.push("empty", { live: null })).toContain("refused: the commit has no .toml");
    await leader.sync();
    expect([leader.entries - entries, leader.stored, leader.world.get(workloads, "web")?.version]).toEqual([
      cases.length + 1,
      [],
      1,
    ]);
  });

  it("gives a folder the digest that the command gives it, and stores it once, only when it is applied", async () => {
    const leader = new Leader({ paths: ["apps/*", "live"] });
    const app = join(leader.upstream.folder, "apps/web/src");
    const text = `\uFEFF${workloadText('artifact = "./src"\nenv_file = "../../shared.env"').replaceAll("\n", "\r\n")}`;
    const files = {
      "apps/web/web.toml": text,
      "shared.env": "A=b\r\n",
      "apps/web/src/bin/ü": "#!/bin/sh",
      "apps/web/src/.aetherignore": "*.log",
      "apps/web/src/a.log": "x",
    };
    expect(await leader.push("refused", { ...files, "live/a.toml": "[entrances.a9]" })).toContain(
      "live/a.toml:1:12: entrance a9",
    );
    expect(leader.stored).toEqual([]);
    chmodSync(join(app, "bin/ü"), 0o755);
    symlinkSync("bin/ü", join(app, "start"));
    await leader.push("one", { "live/a.toml": '[cluster]\nname = "home"' });
    expect(leader.shown.applied?.plan.notes).toEqual([expect.stringContaining("live/a.toml is left out")]);
    expect([await leader.push("two"), leader.stored]).toEqual(["applied two", ["src.folder.tar"]]);
    const digest = await packFolder(app, (archive) => digestOfFile(archive), { explain: errorText });
    expect(leader.specOf("web")?.template).toMatchObject({ artifact: { digest }, environment: { A: "b" } });
  });

  it("keeps what its tags stood for, also on a new leader, until the next commit", async () => {
    const leader = new Leader({ drift: "correct" });
    const image = () => JSON.stringify(leader.specOf("web")?.template.image).at(-3);
    await leader.push("one", { "live/web.toml": 'image = "ghcr.io/ops/web:latest"' });
    leader.repository = leader.open();
    leader.tag = "2";
    leader.applyFiles({ "web.toml": workloadText() });
    await leader.sync();
    expect([image(), await leader.push("two"), image()]).toEqual(["1", "applied two", "2"]);
  });

  it("of a tenant makes the leader ask only the registries that an operator has named", () => {
    const spec = { ...plainSpec, tenant: "shop", registries: ["GHCR.io"] };
    for (const name of ["ghcr.io/a/b:1", `registry.invalid/a@sha256:${"1".repeat(64)}`]) requireAllowed(name, spec);
    for (const name of ["registry.invalid/a:1", "ghcr.io:5000/a:1", "library/nginx"])
      expect(() => requireAllowed(name, spec)).toThrow("may not ask");
  });

  it.skipIf(!hasSops)("brings a tenant's secrets into its folder, and no credential of a source", async () => {
    const leader = new Leader();
    const key = await generateX25519Identity();
    const encrypt = async (text: string) => ({
      "live/a.sops.yaml": encryptWithSops(text, await identityToRecipient(key), leader.folder),
    });
    leader.secrets.set(reference("age"), key);
    leader.configure({ ageKey: reference("age") });
    expect(await leader.push("one", await encrypt("aether-git/age: x"))).toContain("is a credential of git sources");
    leader.must({ type: "RemoveGitSource", id: "fleet" });
    leader.applyFiles({ "t.toml": "[tenants.shop]" });
    leader.configure({ ageKey: reference("age"), tenant: "shop" });
    expect(await leader.push("two", await encrypt("db: { password: x }"))).toBe("applied two");
    expect([sealedAt(leader.world, "tenants/shop/db/password")?.data.slice(0, 3), sealedAt(leader.world, "db/password")]).toEqual(
      ["78=", undefined],
    );
  });
});

it(
  "drift becomes a patch that git applies, which keeps comments, and after which nothing differs",
  { timeout: 60_000 },
  async () => {
    const leader = new Leader({ drift: "record" });
    const command = 'command = ["sleep", "600"]';
    const shop = 'name = "shop"\n\n[[services]]\nname = "api" # the API\ncommand = ["serve"]\n';
    await leader.push("one", {
      "live/web.toml": `# the site\r\n${command}\r\nreplicas = 2 # enough\r\nenvironment = { A = "1", B = "2" }`,
      "live/gone.toml": workloadText(),
      "live/shop.toml": shop,
      "live/tenants.toml": '# who pays\n[tenants.a]\ninstances = 1\n\n[tenants.b]\nmemory = "1GiB"\n',
    });
    const edits = {
      "web.toml": `${command}\nreplicas = 3\npriority = 7\nenvironment = { A = "3" }`,
      "shop.toml": `${shop}instances = 4`,
      "t.toml": "[tenants.a]\n[tenants.b]\ninstances = 9",
    };
    leader.applyFiles(edits, { replace: true });
    leader.must({ type: "RemoveWorkload", id: "gone" });
    leader.repository = leader.open();
    const { patch, notes } = await leader.repository.makePatch(
      sourceIn(leader.world),
      leader.shown.applied?.commit.id ?? "",
      signal,
    );
    writeFileSync(join(leader.folder, "patch"), patch);
    leader.upstream.git("apply", join(leader.folder, "patch"));
    expect([notes, readFileSync(join(leader.upstream.folder, "live/web.toml"), "utf8")]).toEqual([
      [],
      expect.stringMatching(/^# the site\r\n.*\r\nreplicas = 3 # enough\r\n/),
    ]);
    await leader.push("keep the drift");
    expect([leader.shown.drifted, leader.shown.applied?.plan.changes.filter(({ action }) => !action.endsWith("own"))]).toEqual([
      0,
      [],
    ]);
  },
);

it("a patch leaves out an object that has got a password, and says so", { timeout: 60_000 }, async () => {
  const leader = new Leader({ drift: "record" });
  const known = 'environment = { DB_PASSWORD = "committed" }';
  await leader.push("one", { ...web, "live/db.toml": workloadText(known) });
  leader.applyFiles({
    "web.toml": workloadText('environment = { API_TOKEN = "planted" }'),
    "db.toml": workloadText(`${known}\nreplicas = 2`),
  });
  const made = await leader.repository.makePatch(sourceIn(leader.world), leader.shown.applied?.commit.id ?? "", signal);
  expect(JSON.stringify(made)).not.toContain("planted");
  expect(made).toMatchObject({
    patch: expect.stringContaining("+replicas = 2"),
    notes: [expect.stringMatching(/^workload web is left out: .*API_TOKEN/)],
  });
});
