/** The remote that each release has pushed its backups to (fixtures/releases). */
import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { registry } from "@aether/core/internal/registry";
import { expect, it, onTestFinished } from "vitest";
import { clone } from "../git/remote.ts";
import { serveGit } from "../git/testing/git-server.ts";
import { cleanUpAfterEach, everything, folder, fsck, soon } from "../git/testing/remote-bench.ts";
import { BackupReader } from "./backup-reader.ts";

cleanUpAfterEach();

const releases = join(import.meta.dirname, "../../../../fixtures/releases");

it.each(globSync("*/data.tar.zst", { cwd: releases }).map(dirname))(
  "the backups of release %s are cloned whole from a git server",
  { timeout: 60_000 },
  async (release) => {
    const root = folder();
    const input = zstdDecompressSync(readFileSync(join(releases, release, "data.tar.zst")));
    execFileSync("tar", ["--extract", "--no-same-owner", "--directory", root, "remote.git"], { input });
    const server = await serveGit(root);
    onTestFinished(() => server.close());

    const cloned = await clone({ url: `${server.url}remote.git`, credentials: null }, join(root, "copy.git"), soon);
    if (!cloned.ok) throw new Error(cloned.why);
    expect(everything(cloned.repository.dir)).toBe(everything(join(root, "remote.git")));
    expect(fsck(cloned.repository.dir)).toBe("");
    expect(await new BackupReader(cloned.repository, registry).verify()).toMatchObject({ sound: true, faults: [] });
  },
);
