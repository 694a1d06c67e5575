/** The component `service_account`: local users. Its settings are the spec's section of that name. */
import { absolutePath, choice, list, optional, record, refine, shorthand, text, truth, type TypeOf } from "../format/shape.ts";

/** What useradd takes on Debian and on Ubuntu. */
export const accountName = text(/^[a-z_][a-z0-9_-]*$/, "a name of lower-case letters, digits, _ and -", 32);

const account = refine(
  record({
    name: accountName,
    /** Default: a system user without a shell. */
    login: optional(truth),
    home: optional(absolutePath),
    shell: optional(absolutePath),
    groups: optional(list(accountName, { most: 32 })),
    /** The launcher's secret that becomes its first password. */
    password_from: optional(choice("onramp-password")),
  }),
  (read, fault) => {
    if (read.name === "root") fault(["name"], "must not be root", "the launcher leaves root's account alone");
    return read;
  },
);
export type Account = TypeOf<typeof account>;

export const accounts = list(shorthand("name", account), { most: 64, unique: ({ name }) => name });

export const serviceAccountSettings = record({ accounts });
