export * from "../../src/aws/ec2.ts";
export type { Ec2Subnet } from "../adapters.ts";
