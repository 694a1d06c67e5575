/** The component `ssh`: settings of the host's sshd. Its settings are the spec's section of that name. */
import { content, dictionary, list, optional, record, refine, text, truth, type TypeOf } from "../format/shape.ts";
import { accountName } from "./service-account.ts";

export const pieceName = text(/^\w[\w.-]*$/, "a name of letters, digits and . _ -", 100);

const user = record({
  password_authentication: optional(truth),
  authorized_keys: optional(
    list(text(/^\P{Cc}*(?:ssh|ecdsa|sk)-\S+ AAAA\P{Cc}+$/u, "a line of authorized_keys", 8_192), { most: 64 }),
  ),
});

const dropIn = refine(content, (written, fault) => {
  if (/^\s*include\b/im.test(written)) fault([], "must not have Include", "write the included lines here");
  return written;
});

export const sshSettings = record({
  users: optional(dictionary(accountName, user, 64), {}),
  /** Texts of sshd_config(5), in the order of their names. */
  drop_ins: optional(dictionary(pieceName, dropIn, 64), {}),
});
export type SshSettings = TypeOf<typeof sshSettings>;
