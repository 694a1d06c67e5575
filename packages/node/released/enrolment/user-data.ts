export * from "../../src/enrolment/user-data.ts";
export { userDataFor } from "../adapters.ts";
