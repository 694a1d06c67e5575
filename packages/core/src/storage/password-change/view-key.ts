import { viewKey } from "../../kernel/view-key.ts";
import type { PasswordChangeRow } from "./state.ts";

/** The logins are to get the values that their secrets have now. Its receipt is `{index, fault}`. */
export interface PasswordOrder extends Pick<PasswordChangeRow, "volume" | "logins"> {
  readonly index: number;
}

/** The change of a database's passwords, under the change's id. The database's node gets it, until the change has ended. */
export const passwordChangesInView = viewKey<PasswordOrder>("password-change");
