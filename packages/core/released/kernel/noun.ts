export * from "../../src/kernel/noun.ts";
export type { BackupCodec as BackupFacet } from "../../src/kernel/noun.ts";
