import { viewKey } from "../../kernel/view-key.ts";
import type { LogSinkRow } from "./state.ts";

/** A destination to which nodes send logs, under the sink's name. All agents get it. */
export const logSinksInView = viewKey<LogSinkRow>("log-sink");
