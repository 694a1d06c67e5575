import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { levelFor } from "@aether/core/internal/kernel/features";
import { readFiles } from "@aether/core/internal/sources/file/read";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import { expect, it, onTestFinished } from "vitest";
import type { Connection } from "../base/context/connection.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { readDocuments } from "../metal/fleet-file/files.ts";
import { fileEnvironment } from "../workloads/workload/file.ts";
import { Pinner } from "./pin.ts";

/** Pins the folder's files at a cluster of amd64 nodes that has these objects. */
async function pinFolder(folder: string, objects: readonly DeclaredObject[]) {
  const paths: string[] = [];
  const call = async (_method: string, path: string) => {
    paths.push(path);
    return { featureLevel: levelFor("keptRootDisks"), objects };
  };
  const node = { name: "n1", roles: ["agent"], agent: { joined: true, pool: "default", release: { platform: "linux-x64" } } };
  const bytes = async () => Readable.from([Buffer.from(JSON.stringify({ index: 1, nodes: [node] }))]);
  const connection = { api: { call, bytes }, context: { certificate: "" } } as unknown as Connection;
  const files = readFiles(await readDocuments([folder]), { around: (file) => fileEnvironment(file, {}) });
  return { paths, pinned: await new Pinner(connection, {} as Shell, false).pin(files.objects) };
}

it("many workloads cost few requests, and keep the processors that they have", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-pin-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "server"), "#!/bin/sh\n", { mode: 0o755 });
  const writeFiles = (more: string): void => {
    const keys = `artifact = "./server"\n${more}\n`;
    for (let n = 0; n < 60; n++) writeFileSync(join(folder, `web-${n}.toml`), keys);
    writeFileSync(
      join(folder, "shop.toml"),
      `name = "shop"\n[[services]]\nname = "web"\n${keys}[[jobs]]\nname = "clean"\n${keys}`,
    );
  };
  writeFiles('processors = ["amd64"]');
  const running = (await pinFolder(folder, [])).pinned;
  writeFiles("");

  const { paths, pinned } = await pinFolder(folder, running);
  expect(paths.length).toBeLessThan(10);
  expect(pinned).toEqual(running);
  expect(JSON.stringify((await pinFolder(folder, [])).pinned)).not.toContain("processors");
});
