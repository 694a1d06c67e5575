/** A cluster is lost at one vendor and rebuilt at another. Folder machines share one network stack, so they have no private network. */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { exit } from "../base/terminal/failure.ts";
import { CloudStage } from "../testing/cloud-stage.ts";
import { gcp, hetzner, type Vendor } from "../testing/cloud-vendors.ts";
import { expectExit } from "../testing/expect-exit.ts";
import {
  backUpAll,
  deployNotes,
  destroyAndKeepSecret,
  patiently,
  rebuild,
  repositoryPassword,
  restoreNotes,
} from "./testing/lost-cluster.ts";
import { declineDefaults, useLocalVolumes } from "../testing/decline-defaults.ts";

/** The entrances listen on port 80, each at its machine's address of 127.0.0.0/8. */
const canRun = process.getuid?.() === 0 && spawnSync("restic", ["version"]).status === 0;

const entrancesIn = (printed: string): readonly string[] => /^entrances: (.*)/m.exec(printed)?.[1]?.split(" ") ?? [];
const visit = async (url: string, method = "GET"): Promise<string> => (await fetch(url, { method })).text();

it.skipIf(!canRun)("a lost cluster serves its rows again at another vendor", { timeout: 600_000 }, async () => {
  const first = await CloudStage.open("shop", 3, hetzner);
  const second = await CloudStage.open("shop", 3, gcp);
  onTestFinished(async () => void (await Promise.all([first.dispose(), second.dispose()])), 120_000);
  const { operator } = first;
  const useVendor = ({ env, vendor }: CloudStage<Vendor>): void => {
    Object.assign(operator.env, env);
    writeFileSync(operator.file, `[cluster]\nname = "shop"\nsize = 3\n[security]\n[members]\n${declineDefaults(vendor.toml)}`);
    useLocalVolumes(operator.file);
  };
  const repository = join(operator.folder, "restic");
  makeQuickRepository(repository, repositoryPassword);

  useVendor(first);
  const [entrance] = entrancesIn((await operator.succeed("cluster", "bootstrap", operator.file)).stdout);
  await deployNotes(operator, process.execPath, repository);
  expect(await visit(`${entrance}/order`, "POST")).toBe("rows: /order");
  const copy = await backUpAll(operator);
  for (const machine of first.vendor.living()) first.vendor.vanish(machine);
  await destroyAndKeepSecret(operator);

  useVendor(second);
  const elsewhere = { AETHER_HOME: join(operator.folder, "another-home") };
  const withoutSecret = await operator.begin(["cluster", "bootstrap", operator.file, "--from-backup", copy], elsewhere).ended;
  expectExit(withoutSecret, exit.rejected);
  expect(withoutSecret.stderr).toContain("could not read 1 secret of the backup");
  expect(second.vendor.living()).toEqual([]);

  // The file names no secret: this computer has kept the old one.
  const entrances = entrancesIn(await rebuild(operator, copy, ""));
  expect(entrances).toHaveLength(3);
  await restoreNotes(operator);
  for (const url of entrances) await expect.poll(() => visit(url), patiently).toBe("rows: /order");
  await operator.succeed("app", "backup", "create", "notes");
});
