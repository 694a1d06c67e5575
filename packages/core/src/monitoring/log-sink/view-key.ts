import { viewKey } from "../../kernel/view-key.ts";
import type { LogSinkRow } from "./state.ts";

export const logSinksInView = viewKey<LogSinkRow>("log-sink");
