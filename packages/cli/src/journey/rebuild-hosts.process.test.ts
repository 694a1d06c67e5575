/**
 * A cluster on a host of the lab passes its drill, is lost, and is rebuilt on another host. Both files are those of `aether cluster init`.
 * The lost cluster is of this build or of the previous release. The drill and the rebuild are always this build's.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import { builtCommand } from "../testing/built-command.ts";
import { operatorIn } from "../testing/hosts-operator.ts";
import { previousFixture } from "../testing/release-fixtures.ts";
import { installReleaseWithNode } from "../testing/releases.ts";
import {
  createBackups,
  deployNotes,
  destroyAndKeepSecret,
  downloadBackups,
  patiently,
  rebuild,
  restoreNotes,
} from "./testing/lost-cluster.ts";

const repository = "/mnt/backups";

const writers = [
  { title: "this build", install: () => builtCommand },
  { title: previousFixture.version, install: (folder: string) => installReleaseWithNode(previousFixture, folder) },
];

async function loseAndRebuild({ install }: (typeof writers)[number]): Promise<void> {
  const lab = await HostsLab.open(["alpha", "beta"].map((name) => ({ name, engine: "podman" })));
  const operator = operatorIn(lab, "production", 1, []);
  onTestFinished(() => lab.close().then(() => operator.dispose()), 120_000);
  await offerPackages(lab, ["alpha", "beta"]);
  const useHost = async (host: string): Promise<void> => {
    rmSync(operator.file);
    await operator.succeed("cluster", "init", operator.file, "--host", `admin@${host}`);
    await lab.on(host, `mkdir -p ${repository}`);
  };
  const curl = (words: string): Promise<string> => lab.sh(`curl --silent --noproxy '*' --max-time 10 ${words}`);

  operator.command = install(join(operator.folder, "previous"));
  await useHost("alpha");
  await operator.succeed("cluster", "bootstrap", operator.file);
  await deployNotes(operator, "/opt/aether/bin/node", repository);
  expect(await curl("--request POST http://192.0.2.11/order")).toBe("rows: /order");
  expect((await operator.succeed("node", "known-hosts")).stdout).toContain("ssh-");
  await createBackups(operator);
  operator.command = builtCommand;
  const copy = await downloadBackups(operator);
  expect((await operator.succeed("backup", "drill", "--from-backup", copy)).stdout).toMatch(/drill of cluster backup \w+ ok/);

  const volumeBackups = await lab.on("alpha", `tar -cz -C ${repository} . | base64 -w0`);
  await lab.powerOff("alpha");
  const secretLine = await destroyAndKeepSecret(operator, "--lost", "alpha");

  await useHost("beta");
  await lab.on("beta", `echo ${volumeBackups} | base64 -d | tar -xz -C ${repository}`);
  await rebuild(operator, copy, secretLine);
  await restoreNotes(operator);
  await expect.poll(() => curl("http://192.0.2.12/"), patiently).toBe("rows: /order");
}

it.skipIf(labObstacle() !== null).each(writers)(
  "a lost cluster of $title serves its rows again on another host",
  { timeout: 900_000 },
  loseAndRebuild,
);
