export {
  type Place,
  type JoinOptions as TakeInOptions,
  type JoinAnswer as TakenIn,
  askToJoin as askToBeTakenIn,
  findPlace,
} from "../../src/member/join.ts";
