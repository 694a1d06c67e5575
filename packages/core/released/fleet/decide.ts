export {
  decideResolveCondition as decideMend,
  decideRecordTargets,
  decideTargets,
  decideRaiseCondition as decideTrouble,
} from "../../src/instance-condition/decide.ts";
