import * as current from "@aether/store/internal/backup/times-ahead";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/store/internal/backup/times-ahead";
export const stretchAt = withOwnWorld(current.stretchAt);
