/** The cluster's backups in a bucket, against a real S3 server, git and age. */
import { execFileSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { chainLengthMax } from "@aether/store/internal/git/bucket-push";
import { pushChunks, readChunks } from "@aether/store/internal/git/chunks";
import { consolidate } from "@aether/store/internal/git/consolidate";
import { atRemote, clone, isBucket, push, type PushOptions, type Remote } from "@aether/store/internal/git/remote";
import { Repository } from "@aether/store/internal/git/repository";
import type { BucketKeys } from "@aether/store/internal/git/sealed-bucket";
import { cutHistory } from "@aether/store/internal/git/shallow";
import { backups, cleanUpAfterEach, everything, folder, fsck, git, more } from "@aether/store/internal/git/testing/remote-bench";
import { startStory } from "@aether/store/internal/git/testing/story";
import { Decrypter, Encrypter, generateX25519Identity, identityToRecipient } from "age-encryption";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { canRunS3, pathOf, s3CacheMs, startS3, type Server } from "../../agent/storage/backup/testing/servers.ts";
import { partsOfFile } from "../../agent/workloads/artifacts/folder.ts";

cleanUpAfterEach();

const root = mkdtempSync(join(tmpdir(), "aether-bucket-"));
const keys = { accessKey: "planted-id", secretKey: "planted-key", region: null, encryption: { id: "aa", key: randomBytes(32) } };
const rotated = { encryption: { id: "bb", key: randomBytes(32) } };
let server: Server;
let prefix = "";

const remoteWith = (changed: Partial<BucketKeys> = {}, port = server.port): Remote => ({
  url: `s3:http://127.0.0.1:${port}/${prefix}`,
  credentials: null,
  bucketKeys: async () => ({ ...keys, ...changed }),
});

/** The server's files, which a test changes as anybody with the bucket's keys could. */
const listFiles = (pattern = /bundle\.age$/): string[] =>
  readdirSync(join(root, prefix), { recursive: true, encoding: "utf8" })
    .filter((path) => pattern.test(path))
    .map((path) => join(root, prefix, path))
    .toSorted();

async function pushed(repository: Repository, options: PushOptions = {}, remote = remoteWith()) {
  const result = await push(repository, remote, options);
  return result.ok ? result : expect.unreachable(result.why);
}

/** The commit that a restore would take, or why there is none. */
async function read(commit = "HEAD", remote = remoteWith()): Promise<string> {
  const result = await clone(remote, join(folder(), "copy.git"), { commit });
  if (result.ok) expect(fsck(result.repository.dir)).toBe("");
  return result.ok ? result.commit : result.why;
}

/** One commit that compression does not shrink. */
const commitNoise = async (repository: Repository, bytes: number): Promise<string> =>
  (await startStory(repository)).commit([["noise", randomBytes(bytes).toString("base64")]]);

async function otherCluster(): Promise<Repository> {
  const repository = await Repository.create(join(folder(), "other.git"));
  await commitNoise(repository, 10);
  return repository;
}

/** A way to the server on which the first upload waits for `meanwhile`. */
async function delayUpload(meanwhile: () => Promise<unknown>): Promise<Remote> {
  let delay: Promise<unknown> | undefined;
  const proxy = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming;
    if (method === "PUT") delay ??= meanwhile();
    const forward = () =>
      incoming.pipe(
        request({ host: "127.0.0.1", port: server.port, method, path, headers }, (answer) => {
          answer.pipe(outgoing.writeHead(answer.statusCode ?? 500, answer.headers));
        }),
      );
    void Promise.resolve(delay).then(forward);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  return remoteWith({}, (proxy.address() as AddressInfo).port);
}

describe.skipIf(!canRunS3())("a bucket", () => {
  beforeAll(async () => {
    mkdirSync(join(root, "backups"));
    server = await startS3(root, keys.accessKey, keys.secretKey);
  });
  beforeEach(() => void (prefix = `backups/${randomUUID()}/cluster.home`));
  afterAll(() => {
    server.stop();
    rmSync(root, { recursive: true });
  });

  it.skipIf(pathOf("age") === undefined)("has bundles that age decrypts and git clones", async () => {
    const repository = await backups(3);
    await pushed(repository);
    await more(repository, 3, 2);
    await pushed(repository);
    await atRemote(remoteWith(), {}, async (place) => isBucket(place) && place.putKeyFile("the cluster secret"));

    // The program reads a passphrase only from a terminal.
    const decrypter = new Decrypter();
    decrypter.addPassphrase("the cluster secret");
    const here = folder();
    writeFileSync(join(here, "key"), await decrypter.decrypt(readFileSync(join(root, prefix, "key-aa.age"))));
    for (const [number, file] of listFiles().entries())
      execFileSync("age", ["--decrypt", "--identity", "key", "--output", `${number}.bundle`, file], { cwd: here });
    git(here, "clone", "0.bundle", "work");
    git(join(here, "work"), "pull", "../1.bundle");
    expect(fsck(join(here, "work"))).toBe("");
    expect(everything(join(here, "work"))).toBe(everything(repository.dir));
  });

  it("takes only what has changed, in a chain that stays short", async () => {
    const repository = await backups(1);
    await commitNoise(repository, 500_000);
    const { bytes: fullBytes } = await pushed(repository);
    let sentBytes = 0;
    for (let round = 1; round <= chainLengthMax + 2; round++) {
      await more(repository, round, 1);
      sentBytes += (await pushed(repository)).bytes;
      expect(listFiles().length).toBeLessThanOrEqual(chainLengthMax);
    }
    expect(sentBytes).toBeLessThan(fullBytes / 2);
    expect(await pushed(repository)).toMatchObject({ bytes: 0 });
    expect(await read()).toBe(await repository.head());
  });

  it("frees the space of the backups that the cluster keeps no more", async () => {
    const repository = await backups(1);
    let before: PushOptions["before"] = null;
    // Every third push finds that the commit of the one before has been cut off.
    for (let round = 0; round < 12; round++) {
      for (let count = round % 3 === 2 ? 3 : 1; count > 0; count--) await commitNoise(repository, 50_000);
      await cutHistory(repository, 2);
      await consolidate(repository, { always: true });
      const { pushed: commit, as } = await pushed(repository, { before });
      before = { commit, as };
      expect(await read()).toBe(as);
    }
    expect(listFiles().reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThan(6 * 50_000);
  });

  it("refuses another cluster, and a member that is behind", async () => {
    const repository = await backups(2);
    const behind = join(folder(), "behind.git");
    cpSync(repository.dir, behind, { recursive: true });
    const commit = await more(repository, 2, 1);
    await pushed(repository);
    for (const other of [await otherCluster(), await Repository.open(behind)])
      expect(await push(other, remoteWith(), { before: { commit, as: commit } })).toMatchObject({ kind: "diverged" });
    expect(await read()).toBe(commit);
  });

  it("keeps the old cluster's backups after an append, and drops them by force", async () => {
    const old = await backups(1);
    const first = (await old.head()) ?? "";
    await more(old, 1, 1);
    await pushed(old);
    const rebuilt = await otherCluster();
    await pushed(rebuilt, { append: true });
    for (const bytes of [5_000, 20_000]) {
      await commitNoise(rebuilt, bytes);
      await pushed(rebuilt);
    }
    expect(await read()).toBe(await rebuilt.head());
    expect(await read(first.slice(0, 8))).toBe(first);
    expect(await push(old, remoteWith())).toMatchObject({ kind: "diverged" });

    await pushed(await otherCluster(), { force: true });
    expect(listFiles()).toHaveLength(1);
    expect(await read(first)).toContain("no backup");
  });

  it("loses neither history when the pushes of two clusters cross, and tells both and a reader", async () => {
    const early = await backups(1);
    const late = await otherCluster();
    expect(await push(late, await delayUpload(() => pushed(early)))).toMatchObject({ kind: "diverged" });
    expect(await push(early, remoteWith())).toMatchObject({ kind: "diverged" });
    expect(await read()).toContain("pushes have crossed");
    for (const each of [early, late]) expect(await read((await each.head()) ?? "")).toBe(await each.head());
    await pushed(early, { append: true });
    expect(await read()).toBe(await early.head());
  });

  it("ends at the newer commit when the pushes of two leaders cross", async () => {
    const leader = await backups(1);
    await pushed(leader);
    await more(leader, 1, 1);
    const deposed = join(folder(), "deposed.git");
    cpSync(leader.dir, deposed, { recursive: true });
    const newest = await more(leader, 2, 1);
    await pushed(leader, {}, await delayUpload(async () => pushed(await Repository.open(deposed))));
    expect(await read()).toBe(newest);
  });

  it("restores nothing that a node has written, and no older backup unasked", async () => {
    const repository = await backups(1);
    const { as: first } = await pushed(repository);
    const second = await more(repository, 1, 1);
    await pushed(repository);
    const [full = "", increment = ""] = listFiles();
    const genuine = readFileSync(increment);
    git(repository.dir, "bundle", "create", "plain.bundle", "HEAD", "main", `^${first}`);
    const plain = readFileSync(join(repository.dir, "plain.bundle"));
    const encrypter = new Encrypter();
    encrypter.addRecipient(await identityToRecipient(await generateX25519Identity()));
    const artifact = { ref: "refs/0f", bytes: plain.length, signal: new AbortController().signal };
    await pushChunks(remoteWith(), artifact, (offset) => partsOfFile(join(repository.dir, "plain.bundle"), offset));
    const uploaded = readFileSync(listFiles(/0f\/0\.age$/)[0] ?? "");
    const readChanged = () => sleep(s3CacheMs).then(() => read());

    for (const forged of [plain, await encrypter.encrypt(plain), uploaded, genuine.subarray(0, -1)]) {
      writeFileSync(increment, forged);
      expect(await readChanged()).toContain("somebody without the cluster secret");
    }
    expect(await read(first)).toBe(first);
    cpSync(full, increment);
    expect(await readChanged()).toContain("other commits than its name says");

    writeFileSync(increment, genuine);
    renameSync(full, `${full}.gone`);
    expect(await readChanged()).toContain("is missing");
    await pushed(repository);
    expect(await read()).toBe(second);
  });

  it("goes on under a rotated secret, and the old one still opens the earlier backups", async () => {
    const repository = await backups(1);
    const { as: first } = await pushed(repository);
    const second = await more(repository, 1, 1);
    await pushed(repository, {}, remoteWith(rotated));
    expect(await read("HEAD", remoteWith(rotated))).toBe(second);
    expect(await read()).toContain(`as after a rotation; the newest that can be read is commit ${first.slice(0, 12)}`);
    expect(await read(first)).toBe(first);
  });

  it("holds an artifact in encrypted chunks, and gives it from any offset", async () => {
    const file = join(folder(), "artifact");
    const content = randomBytes(17 * 2 ** 20 + 5);
    writeFileSync(file, content);
    const artifact = { ref: "refs/aether/artifacts/0f", bytes: content.length, signal: new AbortController().signal };
    const readFrom = (offset: number) => buffer(readChunks(remoteWith(), artifact, offset, join(folder(), "scratch")));
    await expect(readFrom(0)).rejects.toThrow("no whole copy");
    await pushChunks(remoteWith(), artifact, (offset) => partsOfFile(file, offset));
    await pushChunks(remoteWith(), artifact, () => expect.unreachable("a chunk is sent twice"));
    expect(listFiles(/\.age$/).map((path) => readFileSync(path).includes(content.subarray(0, 32)))).toEqual([false, false]);
    expect((await readFrom(7)).equals(content.subarray(7))).toBe(true);
  });

  it("names wrong keys, gives up on a silent server, and asks the proxy", async () => {
    const repository = await backups(1);
    const refusal = { kind: "refused", why: expect.stringContaining("SignatureDoesNotMatch") };
    expect(await push(repository, remoteWith({ secretKey: "wrong-key" }))).toMatchObject(refusal);
    const silent = await delayUpload(() => new Promise(() => undefined));
    expect(await push(repository, silent, { idleMs: 300 })).toMatchObject({ kind: "unreachable" });

    const asked: string[] = [];
    const proxy = createServer(({ url = "" }, answer) => {
      asked.push(url);
      answer.writeHead(503).end();
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void proxy.close());
    const env = { HTTP_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
    const distant = { ...remoteWith(), url: "s3:http://bucket.invalid/backups/cluster.home" };
    expect(await push(repository, distant, { env })).toMatchObject({ kind: "unreachable" });
    expect(asked[0]).toContain("bucket.invalid");
  });
});
