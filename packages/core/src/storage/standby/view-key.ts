import { viewKey } from "../../kernel/view-key.ts";
import type { StandbyOrder } from "./order.ts";

export const standbysInView = viewKey<StandbyOrder>("standby");
