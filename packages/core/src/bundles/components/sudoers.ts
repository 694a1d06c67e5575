/** The component `sudoers`. Its settings are the spec's section of that name. */
import { content, dictionary, list, optional, record } from "../format/shape.ts";
import { accountName } from "./service-account.ts";
import { pieceName } from "./ssh.ts";

export const sudoersSettings = record({
  /** Users who may run anything without a password. */
  passwordless: optional(list(accountName, { most: 64 }), []),
  /** Texts of sudoers(5), in the order of their names. */
  drop_ins: optional(dictionary(pieceName, content, 64), {}),
});
