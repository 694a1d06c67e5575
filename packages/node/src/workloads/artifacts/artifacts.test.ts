import { execFileSync } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { artifact } from "@aether/core/internal/workloads/artifact/artifact";
import { wantedFile } from "@aether/core/internal/cluster/backup-format/thing-files";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import { registry } from "@aether/core/internal/registry";
import { services } from "@aether/core/internal/delivery/application/state";
import { releaseOf } from "@aether/core/internal/delivery/release/testing/releases";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import { expect, it, onTestFinished, vi } from "vitest";
import { ArtifactFolder } from "../../agent/workloads/artifacts/folder.ts";
import { collectGarbage, collectMs } from "./controllers.ts";
import { copyToRemote, remoteSource } from "./remote.ts";
import { parseRange } from "./serve.ts";
import type { ArtifactParts, ArtifactService } from "./service.ts";
import { advanceUpload } from "./upload.ts";

const { signal } = new AbortController();

function setUp() {
  const dir = mkdtempSync(join(tmpdir(), "aether-artifacts-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const folder = new ArtifactFolder(join(dir, "data"), () => 0);
  const add = async (content: Buffer) => {
    const digest = `sha256:${hash("sha256", content)}`;
    await folder.append(digest, content, content.length);
    await folder.seal(digest, signal);
    return digest;
  };
  const git = (line: string): string =>
    execFileSync("git", `-c user.name=a -c user.email=a@example.org ${line}`.split(" "), { cwd: dir, stdio: "pipe" })
      .toString()
      .trim();
  return { dir, folder, add, git };
}

it.each([
  ["bytes=3-", { start: 3, end: 9 }],
  ["bytes=3-4", { start: 3, end: 4 }],
  ["bytes=3-99", { start: 3, end: 9 }],
  ["bytes=-4", { start: 6, end: 9 }],
  ["bytes=0-1,4-5", null],
  [undefined, null],
])("Range: %s of ten bytes", (header, range) => expect(parseRange(header, 10)).toEqual(range));

it("a git server gets each chunk once, and it, its mirror and a folder give the file back from any offset", async () => {
  const { dir, folder, add, git } = setUp();
  const content = Buffer.concat([randomBytes(99), Buffer.alloc(16 * 2 ** 20), randomBytes(99)]);
  const sized = { digest: await add(content), bytes: content.length };
  for (const name of ["served.git", "folder.git"]) git(`init --bare ${name}`);
  git("-C served.git config receive.fsckObjects true");
  git("-C served.git config http.receivepack true");
  let pushes = 0;
  const server = await serveGit(dir, {
    before: (request, response) => {
      const isRefused = request.method === "POST" && ++pushes === 2;
      if (isRefused) request.resume().once("end", () => response.writeHead(503).end());
      return isRefused;
    },
  });
  onTestFinished(() => server.close());
  const copyTo = (url: string) => copyToRemote({ url, credentials: null }, sized, folder, signal);
  const served = `${server.url}served.git`;
  const plain = join(dir, "folder.git");
  await expect(copyTo(served)).rejects.toThrow("503");
  for (const url of [served, served, plain]) await copyTo(url);
  expect(pushes).toBe(3);
  git("-C served.git gc --prune=now");
  git("clone --mirror served.git mirror.git");
  for (const url of [served, plain, join(dir, "mirror.git")]) {
    const back = new ArtifactFolder(mkdtempSync(join(dir, "back-")));
    await back.append(sized.digest, content.subarray(0, 15_000_000), sized.bytes);
    const source = remoteSource({ url, credentials: null }, sized, back.path, signal);
    await back.download(sized.digest, [{ ...source, open: () => source.open(15_000_000) }], signal);
    expect(await back.held()).toEqual([sized.digest]);
  }
}, 60_000);

it("a member keeps what a row or a kept backup names, and everything while it cannot know", async () => {
  const { dir, folder, add, git } = setUp();
  const inRow = await add(Buffer.from("a"));
  const inBackup = await add(Buffer.from("b"));
  await add(Buffer.from("c"));
  const row = { bytes: 1, touched: 1, tags: [{ name: "a", version: "1", file: "a", temporary: false, uploaded: 1, by: "" }] };
  const { path = "", text = "" } = wantedFile(artifact, { id: inBackup, row }) ?? {};
  mkdirSync(dirname(join(dir, path)), { recursive: true });
  writeFileSync(join(dir, path), text);
  for (const line of ["init -b main", "add artifacts", "commit -m with", "rm -r artifacts", "commit -m without"]) git(line);
  const head = git("rev-parse HEAD");
  const world = new MemoryWorld(registry.nouns);
  world.put("artifact", { id: inRow, version: 1, index: 1, at: 1, row });
  const service = { parts: {} as ArtifactParts, folder, signal, backedUp: new Map<string, number>(), namedByBackups: [] };
  const heldAfter = async (commit: string, barrier: number | Rejection = 1): Promise<Set<string>> => {
    world.put("backup", { id: "home", version: 1, index: 1, at: 1, row: { last: { commit }, open: null } });
    const parts = { store: { world }, gateway: { barrier: async () => barrier }, backups: () => ({ dir: join(dir, ".git") }) };
    await collectGarbage(Object.assign(service, { parts }), 0);
    const { namedByBackups } = service;
    await collectGarbage(service, collectMs);
    expect(service.namedByBackups, "unchanged backups are not read again").toBe(namedByBackups);
    return new Set(await folder.held());
  };
  expect((await heldAfter(head, reject("no_leader", ""))).size).toBe(3);
  expect((await heldAfter("f".repeat(40))).size).toBe(3);
  expect(await heldAfter(head)).toEqual(new Set([inRow, inBackup]));
  writeFileSync(join(dir, ".git/shallow"), `${head}\n`);
  git("commit --allow-empty -m later");
  expect(await heldAfter(git("rev-parse HEAD"))).toEqual(new Set([inRow]));
});

it("a deposed leader completes no upload", async () => {
  const { folder, add } = setUp();
  const deposed = reject("no_leader", "");
  const service = { folder, parts: { gateway: { barrier: async () => deposed } } } as unknown as ArtifactService;
  expect(await advanceUpload(service, await add(Buffer.from("a")), { bytes: 1 }, { role: "operator", name: "admin" })).toEqual(
    deposed,
  );
});

it("old builds go by size and by age, but none that is listed, runs, is a rollback, is in the newest backup or awaits the remote", async () => {
  const { dir, folder, add, git } = setUp();
  const row = { bytes: 10, touched: 1, tags: [{ name: "a", version: "1", file: "a", temporary: true, uploaded: 1, by: "" }] };
  const world = new MemoryWorld(registry.nouns);
  const put = (noun: string, id: string, content: object) => world.put(noun, { id, version: 1, index: 1, at: 1, row: content });
  const names = new Map<string, string>();
  git("init -b main");
  const releases = new Map<string, object>();
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const name of ["rollback", "running", "current", "first", "second", "newest"]) {
    // The cluster was quiet for years before "first" was removed.
    const date = ["second", "newest"].includes(name) ? undefined : "2020-01-01T00:00:00Z";
    for (const variable of ["GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"]) vi.stubEnv(variable, date);
    const id = await add(Buffer.from(name));
    const { path = "", text = "" } = wantedFile(artifact, { id, row }) ?? {};
    names.set(id, name);
    releases.set(name, { ...releaseOf(1), spec: specOf({}, { artifact: { digest: id, name } }) });
    if (name === "current") put("artifact", id, row);
    rmSync(join(dir, "artifacts"), { recursive: true, force: true });
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
    for (const line of ["add -A artifacts", `commit -m ${name}`]) git(line);
  }
  const web = { application: "shop", tenant: null, restored: null, settings: {} };
  put(services.name, "web", { ...web, stable: releases.get("running"), previous: releases.get("rollback") });
  const backups = { last: { commit: git("rev-parse HEAD") }, open: null };
  put("backup", "home", backups);
  let remote: object | null = { url: "/remote" };
  const parts = {
    store: { world },
    gateway: { barrier: async () => 1 },
    backups: () => ({ dir: join(dir, ".git"), remote }),
    clock: () => Date.now() + 10 * 86_400_000,
  } as unknown as ArtifactParts;
  const heldAnywhere = async () => new Set(await folder.held());
  const remoteCopy = vi.fn<NonNullable<ArtifactService["remoteCopy"]>>();
  const service = { parts, folder, signal, backedUp: new Map<string, number>(), heldAnywhere, remoteCopy };
  const heldWith = async (builds: object): Promise<string> => {
    put("cluster", "home", { featureLevel: 8, firstLevel: 8, configuration: { builds } });
    for (const asOf of [0, collectMs]) await collectGarbage(service, asOf);
    return (await folder.held())
      .map((digest) => names.get(digest) ?? "")
      .toSorted()
      .join();
  };
  const all = "current,first,newest,rollback,running,second";
  expect(await heldWith({ max_size: "0B" }), "nothing was pushed").toBe(all);
  put("backup", "home", { ...backups, pushed: { remote: "/remote" }, artifactsFault: "503" });
  expect(await heldWith({ max_size: "0B" }), "copies fail").toBe(all);
  put("backup", "home", { ...backups, pushed: { remote: "/remote" } });
  remoteCopy.mockReturnValue({ state: "copying" });
  expect(await heldWith({ max_size: "0B" }), "the leader still copies").toBe(all);
  remoteCopy.mockReset();
  expect(await heldWith({})).toBe(all);
  expect(await heldWith({ max_size: "25B" })).toBe("current,newest,rollback,running,second");
  remote = null;
  expect(await heldWith({ age: "9d" })).toBe("current,newest,rollback,running");
  expect(await heldWith({ max_size: "0B" })).toBe("current,newest,rollback,running");
  await heldWith({});
  expect(service.backedUp.size, "what is gone is not fetched again").toBe(4);
});
