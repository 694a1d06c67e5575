import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";

const situations = [
  "failovers",
  "handovers",
  "heldWrites",
  "DrbdCopyMarked.diverged",
  "DrbdCopyMarked.preparing",
  ...["completed", "cancelled", "rolled-back"].map((end) => `OperationEnded.${end}`),
  ...["resume", "pause-sync", "delete"].map((action) => `did.${action}`),
  ...["kill", "reboot", "cable", "leader", "quorum", "cancel"].map((fault) => `struck.${fault}`),
  ...["snapshot", "add", "sync", "verify", "switch"].flatMap((step) =>
    ["leader", "primary", "peer"].map((victim) => `killed.${victim}.${step}`),
  ),
];

it("runs with DRBD volumes break no rule, and meet the situations that the rules are about", { timeout: 600_000 }, async () => {
  const wanted = situations.map((name) => `replication.${name}`);
  expect(await unmetSituations({ replication: true }, 8, wanted)).toEqual([]);
});
