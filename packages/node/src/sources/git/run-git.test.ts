import { existsSync, mkdtempDisposableSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { expect, it } from "vitest";
import { withAccess } from "./run-git.ts";

it("a source's ssh key lies in memory, for the member alone, and only while git runs", async () => {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "aether-access-"));
  const spec = { url: "ssh://git@127.0.0.1/fleet", sshKey: "${secrets:key}" } as SourceSpec;
  const lookUp = async () => "private\r\nkey";
  const seen = await withAccess(spec, scratch.path, lookUp, async (access) => {
    const file = /IdentityFile="([^"]+)"/.exec(access["GIT_SSH_COMMAND"] ?? "")?.[1] ?? "";
    return { file, text: readFileSync(file, "utf8"), folderMode: statSync(dirname(file)).mode & 0o777 };
  });
  expect(seen).toEqual({ file: expect.stringMatching(/^\/dev\/shm\//), text: "private\nkey\n", folderMode: 0o700 });
  // The tests' own folder may be in memory too.
  expect(seen.file).not.toContain(scratch.path);
  expect(existsSync(dirname(seen.file))).toBe(false);
});
