/** What the mounts of one application volume must agree on. The blueprint's reader and the leader both ask here. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { isWritableByAll } from "../../workloads/spec/storage.ts";

type Entry = Template["volumes"][number];

export interface Mount {
  /** The name of the service or job. */
  readonly user: string;
  readonly template: Template;
  readonly entry: Entry;
}

export function sharingFault(mounts: readonly Mount[]): { readonly message: string; readonly hint: string } | null {
  const [first] = mounts;
  if (first === undefined) return null;
  const { name, mode, owner } = first.entry;
  const dissenter = mounts.find(({ template }) => template.failoverMs !== first.template.failoverMs);
  if (dissenter !== undefined)
    return {
      message: `${first.user} and ${dissenter.user} share ${name}, so they can only fail over together`,
      hint: "give them the same failover",
    };
  const other = mounts.find(({ entry }) => !isSameJson(declaredPart(entry), declaredPart(first.entry)));
  if (other !== undefined)
    return { message: `${first.user} and ${other.user} describe ${name} differently`, hint: "declare it once, in [[volumes]]" };

  // Without a mode the folder belongs to its writer's user, and any other user would fail at its first write.
  const [writer, ...writers] = mounts.filter(({ entry }) => entry.readOnly !== true);
  const stranger = writer && writers.find(({ template }) => accountOf(template) !== accountOf(writer.template));
  // A mode that opens the folder only to its group needs an owner that names the group.
  const isOpen = isWritableByAll(mode) || (owner !== undefined && isWritableByGroup(mode));
  if (writer === undefined || stranger === undefined || isOpen) return null;
  return {
    message: `${writer.user} writes to ${name} as ${accountOf(writer.template)}, and ${stranger.user} as ${accountOf(stranger.template)}`,
    hint: 'give them one user, or let both write with mode = "777" in [[volumes]]',
  };
}

const declaredPart = ({ path: _path, readOnly: _readOnly, fill: _fill, ofApplication, ...declared }: Entry) => ({
  ...declared,
  takesOver: ofApplication?.from ?? null,
});

/**
 * Only a node can read an image's user. An empty volume goes to whichever container starts last, so images of different repositories count as
 * different users. Uploaded images have no name to compare, and count as one.
 */
function accountOf({ kind, user, image }: Template): string {
  if (user !== undefined) return `the user ${user}`;
  if (kind !== "container") return "the default user";
  if (image === undefined || !("reference" in image)) return "its image's user";
  return `the user of the image ${image.reference.replace(/(?::[^/@]*)?@.*$/, "")}`;
}

const isWritableByGroup = (mode = 0): boolean => (mode & 0o020) !== 0;
