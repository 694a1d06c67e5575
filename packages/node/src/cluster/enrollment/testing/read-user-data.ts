import * as Schema from "effect/Schema";
import { value as reveal, type Redacted } from "effect/Redacted";
import type { CloudConfig } from "../user-data.ts";

const head = "#cloud-config\n";

const Written = Schema.Struct({
  write_files: Schema.Array(Schema.Struct({ path: Schema.String, permissions: Schema.String, content: Schema.String })),
  runcmd: Schema.Array(Schema.Array(Schema.String)),
});
const decode = Schema.decodeUnknownSync(Written, { onExcessProperty: "error" });

/** Reads what `userDataOf` wrote. Throws on anything else; the error repeats none of the text. */
export function readUserData(userData: Redacted): CloudConfig {
  const text = reveal(userData);
  if (!text.startsWith(head)) throw new Error("the user data is no cloud-config");
  try {
    return decode(JSON.parse(text.slice(head.length)));
  } catch {
    throw new Error("the user data is a cloud-config, but not one of Aether's");
  }
}
