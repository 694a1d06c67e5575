export {
  type IndexRange,
  type WorldAt as MomentFound,
  type WorldAtParts as MomentParts,
  indexAt,
  worldAt,
} from "../../src/backup/world-at.ts";
