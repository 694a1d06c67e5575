import { expect, it } from "vitest";
import { blueprintText } from "../../sources/testing/apply-bench.ts";
import { serviceVolumeText, StakesBench } from "../../sources/testing/stakes-bench.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { chooseNextStep } from "./waiting-rules.ts";

const backup = '[services.backup]\nrepository = "/backups"\npassword = "${secrets:file/restic}"\n';

it.each([
  ["the data of volume db.0.data is missing", backup, "aether volume restore shop/db.0.data"],
  ["the data of volume db.0.data is missing", "", "aether volume show shop/db.0.data"],
  ["there is no folder /mnt", backup, "aether workload show shop/db"],
])("when a node says that %s, the next step depends on a repository (%#)", (lack, policy, command) => {
  const bench = new StakesBench();
  bench.run({ "shop.toml": blueprintText("shop", policy + serviceVolumeText(), "db") });
  const reasons = [{ reason: "volume", detail: `n1: ${lack}` }];
  expect(chooseNextStep(bench.world, bench.world.get(workloads, "db")!, reasons)).toBe(command);
});
