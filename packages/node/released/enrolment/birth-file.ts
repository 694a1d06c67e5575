export { type Birth, birthText, parseBirth } from "../adapters.ts";
export { certificateFingerprint, keyFingerprint } from "../../src/enrolment/join-file.ts";
