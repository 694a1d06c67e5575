export * from "../../src/member/levels.ts";
export type { LevelStatus as LevelNotes } from "../../src/member/levels.ts";
