/** What a caller is told when consensus does not take its entry. */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Refusal } from "@aether/raft/internal/types";

export function toRejection(why: Refusal): Rejection {
  switch (why) {
    case "uncommittedQuota":
      return reject("overloaded", "too much is waiting to be committed", "slow down and try again");
    case "tooLarge":
      return reject("too_large", "the entry is larger than consensus takes", "make it smaller or split it");
    case "stalled":
      return reject("overloaded", "the leader's disk is stalled", "try again; leadership moves if it lasts");
    case "noLeader":
    case "notLeader":
    case "transferring":
    case "configPending":
    case "readQuota":
    case "invalid":
      return reject("no_leader", `consensus refused the entry: ${why}`, "ask again, or ask the leader");
  }
}
