import { expect, it } from "vitest";
import { abandonedByRecovery, deletedAtVendor, deletedByLeader, removedForHealing, removedForReplacement } from "./state.ts";

it("the reasons that logs store, and by which fences and replacements decide, keep their words", () => {
  expect({ abandonedByRecovery, deletedAtVendor, deletedByLeader, removedForHealing, removedForReplacement }).toEqual({
    abandonedByRecovery: "let go: the cluster was recovered",
    deletedAtVendor: "deleted at the vendor",
    deletedByLeader: "deleted",
    removedForHealing: "its node was lost and is fenced",
    removedForReplacement: "an operator replaces it",
  });
});
