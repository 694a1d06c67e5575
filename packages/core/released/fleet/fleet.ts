export { instanceCondition as fleet } from "../../src/instance-condition/instance-condition.ts";
