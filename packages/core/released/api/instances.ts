export { instances } from "../adapters.ts";
export { InstanceAnswer, InstancesAnswer } from "../../src/instance-condition/routes.ts";
