export { type Enrol, enrol } from "../adapters.ts";
export { EnrolmentFailed, type EnrolmentFault } from "../../src/enrolment/provisioner.ts";
