export {
  type Regressed,
  type RejoinVerdict as Vouched,
  type RejoinParts as VouchingParts,
  type RejoinQuestion as VouchingQuestion,
  awaitRejoinCheck as awaitVouchers,
  judgeRejoin as judgeVouchers,
} from "../../src/member/rejoin-check.ts";
