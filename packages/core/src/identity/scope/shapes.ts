/** The stored form of the rights in patterns.ts. */
import * as Schema from "effect/Schema";
import { between, listOf, matching } from "../../kernel/fields.ts";

const patternsMax = 32;

const ApplicationPattern = matching(/^[a-z][a-z0-9-]{0,39}\*?$/, "the name of an application, or its beginning and a *");
const HostPattern = matching(/^(?=.{1,253}$)(?:\*\.)?[a-z0-9-]+(?:\.[a-z0-9-]+)*$/, "a host name in lower case, or *.DOMAIN");
const SecretPattern = matching(/^\w[\w./-]{0,199}\*?$/, "the path of a secret, or its beginning and a *");
const Amount = Schema.optionalKey(between(0, Number.MAX_SAFE_INTEGER));

export const AccessScope = Schema.Struct({
  applications: listOf(ApplicationPattern, patternsMax).check(Schema.isMinLength(1, { expected: "at least one application" })),
  hosts: Schema.optionalKey(listOf(HostPattern, patternsMax)),
  secrets: Schema.optionalKey(listOf(SecretPattern, patternsMax)),
  /** Feature level 9. */
  quota: Schema.optionalKey(Schema.Struct({ cpuMillis: Amount, memoryBytes: Amount, diskBytes: Amount })),
}).annotate({ identifier: "AccessScope" });

export const rightsFields = { scope: Schema.optionalKey(AccessScope), proposes: Schema.optionalKey(Schema.Literal(true)) };
