export {
  type CommitMade,
  CommitBuilder as CommitMaker,
  type CommitParts,
  type Head,
  type TakenThing,
  checkFollows,
} from "../../src/backup/commit-builder.ts";
