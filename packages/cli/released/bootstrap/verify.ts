import * as current from "../../src/bootstrap/verify.ts";
import { withMaker } from "../adapters.ts";

export * from "../../src/bootstrap/verify.ts";
export const verifyReadiness = withMaker(current.verifyReadiness);
