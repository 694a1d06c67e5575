export * from "../../src/recovery/recover-folder.ts";
export type { RecoverFolderRequest as RecoverFolderWish } from "../../src/recovery/recover-folder.ts";
