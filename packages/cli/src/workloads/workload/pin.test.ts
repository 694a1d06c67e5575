import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { levelFor } from "@aether/core/internal/kernel/features";
import { afterAll, expect, it } from "vitest";
import type { Connection } from "../../base/context/connection.ts";
import { refused } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readWorkloadFile } from "./file.ts";
import { fitFile, pinnedSpec } from "./pin.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-pin-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** The ELF header of a program for amd64. */
const program = Buffer.alloc(64);
program.write("\u007FELF\u0002\u0001\u0001", "latin1");
program.writeUInt16LE(2, 16);
program.writeUInt16LE(62, 18);

const nodeOn = (platform: string) => ({
  name: platform,
  roles: ["agent"],
  agent: { joined: true, pool: "default", level: 8, release: { platform } },
});

/** A cluster without workloads, whose nodes have two kinds of processors. */
function mixedCluster(): Connection {
  const call = async (_method: string, path: string) => {
    if (path.startsWith("/v1/workloads")) throw refused({ reason: "not_found", message: "none", hint: "" });
    return { featureLevel: levelFor("keptRootDisks") };
  };
  const nodes = [nodeOn("linux-arm64"), nodeOn("linux-x64")];
  const bytes = async () => Readable.from([Buffer.from(JSON.stringify({ index: 1, nodes }))]);
  return { api: { call, bytes }, context: { certificate: "" } } as unknown as Connection;
}

it("a program gets the key processors in a pool that has others too", async () => {
  writeFileSync(join(folder, "server"), program, { mode: 0o755 });
  writeFileSync(join(folder, "web.toml"), 'artifact = "./server"\n');
  const workload = await readWorkloadFile(join(folder, "web.toml"), "web", {});
  const { template } = await pinnedSpec(workload, mixedCluster(), {} as Shell, false);
  expect(template.processors).toEqual(["amd64"]);
});

it.each([
  { imageGiB: 2, keys: "", rootGiB: 10 },
  { imageGiB: 20.5, keys: "", rootGiB: 21 },
  { imageGiB: 20.5, keys: 'disk = "15GiB"', rootGiB: 15 },
])("an image of $imageGiB GiB gets a root volume of $rootGiB GiB", async ({ imageGiB, keys, rootGiB }) => {
  // The start of a qcow2 header: its magic, its version, and at byte 24 the size of its disk.
  const image = Buffer.alloc(512);
  image.write("QFI\u00FB", "latin1");
  image.writeUInt32BE(3, 4);
  image.writeBigUInt64BE(BigInt(imageGiB * 2 ** 30), 24);
  writeFileSync(join(folder, "disk.qcow2"), image);
  writeFileSync(join(folder, "pc.toml"), `kind = "vm"\nimage = "./disk.qcow2"\n${keys}\n`);
  const connection = mixedCluster();
  const workload = await fitFile(await readWorkloadFile(join(folder, "pc.toml"), "pc", {}), connection, {} as Shell);
  const { template } = await pinnedSpec(workload, connection, {} as Shell, false);
  expect(template.volumes).toMatchObject([{ path: "/", sizeBytes: rootGiB * 2 ** 30 }]);
});
