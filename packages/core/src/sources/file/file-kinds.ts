/** A file's keys tell its kind. It imports nothing, so that every command that takes a file can ask. */

/** Keys at the top of such a file, and of no other kind. */
export const keysOfFiles = {
  "cluster file": "cluster cloud",
  "fleet file":
    "networks disk_policies profiles classes pools rules nodes host_deployments service_policies " +
    "tenants entrances fencing alert_rules receivers",
  blueprint: "services slices jobs deployment stages",
  "workload file": "command artifact image build kernel cdrom runtime",
};
export type FileKind = keyof typeof keysOfFiles;

export const kindsOfTree = (tree: object): readonly FileKind[] =>
  (Object.keys(keysOfFiles) as FileKind[]).filter((kind) => keysOfFiles[kind].split(" ").some((key) => Object.hasOwn(tree, key)));
