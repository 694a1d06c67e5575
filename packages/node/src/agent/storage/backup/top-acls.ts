/** restic stores nothing of the folder that it is given, so tags hold the ACLs of a volume's top folder. */
import { runTool } from "../../workloads/runtime/tool.ts";
import { readOwnAttributes, setOwnAttributes } from "../replication/attributes.ts";

/** The extended attributes in which the kernel keeps them. Each is the key of a tag, whose value is in base64url. */
const aclNames = ["system.posix_acl_access", "system.posix_acl_default"];

export async function readAclTags(folder: string): Promise<readonly string[]> {
  // ls marks an ACL with a + after the mode.
  const listed = await runTool("ls", ["-ldn", "--", `${folder}/`], { timeout: 30_000 });
  if (!/^\S+\+ /.test(listed)) return [];
  return Object.entries(await readOwnAttributes(folder))
    .filter(([name]) => aclNames.includes(name))
    .map(([name, value]) => `${name}=${Buffer.from(value, "base64").toString("base64url")}`);
}

export async function restoreAcls(folder: string, tags: ReadonlyMap<string, string>): Promise<void> {
  const acls = [...tags].filter(([name]) => aclNames.includes(name));
  if (acls.length > 0) await setOwnAttributes(folder, Object.fromEntries(acls));
}
