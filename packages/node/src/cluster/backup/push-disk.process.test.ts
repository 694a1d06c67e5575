import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { push } from "@aether/store/internal/git/remote";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import { expect, it } from "vitest";
import { mountSmallDisk, whyNoSmallDisk } from "../../testing/small-disk.ts";
import { pushFault } from "./pusher.ts";
import { RepositoryHome } from "./repository-home.ts";
import { commitOn } from "./testing/commit-on.ts";

it.skipIf(whyNoSmallDisk("tmpfs") !== null)("a push that a full disk here stops is not the remote's fault", async () => {
  const root = mkdtempSync(join(tmpdir(), "aether-push-"));
  const path = join(root, "disk");
  const served = join(root, "served");
  mkdirSync(path);
  execFileSync("git", ["init", "--quiet", "--bare", "--initial-branch=main", join(served, "a.git")]);
  const disk = mountSmallDisk(path, 4, "tmpfs");
  const server = await serveGit(served);
  try {
    const home = new RepositoryHome(join(path, "n1.git"));
    await commitOn(home, "one");
    const remote = { url: `${server.url}a.git`, credentials: null };
    disk.fill();
    const failed = await push(await home.repository(), remote);
    expect(failed).toMatchObject({ ok: false, kind: "here", why: expect.stringContaining("ENOSPC") });
    if (!failed.ok) expect(pushFault(failed, home.dir, remote.url).hint).toContain(`free some space where ${home.dir} lies`);
    disk.empty();
    expect(await push(await home.repository(), remote)).toMatchObject({ ok: true });
  } finally {
    await server.close();
    disk.unmount();
    rmSync(root, { recursive: true, force: true });
  }
});
