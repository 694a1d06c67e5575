import type { Noun } from "@aether/core/internal/kernel/noun";

export * from "@aether/core/internal/kernel/controller";

declare module "@aether/core/internal/kernel/noun" {
  interface ReleasedControllerMembers {
    readonly watches: readonly string[];
  }
}

export type Controller = NonNullable<Noun["controller"]>;
