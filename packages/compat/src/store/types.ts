export * from "@aether/store/internal/types";
export type { LogPosition as Moment } from "@aether/store/internal/types";
