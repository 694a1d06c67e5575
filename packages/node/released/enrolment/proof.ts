export * from "../../src/enrolment/proof.ts";
export { type Encounter, makerProof, nodeProof } from "../adapters.ts";
