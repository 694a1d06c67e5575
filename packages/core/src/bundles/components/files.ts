/** The component `files`: files at any place of the host, and systemd units that are to run. */
import { absolutePath, fileMode, list, optional, record, refine, shorthand, text, type TypeOf } from "../format/shape.ts";

/** A mistake there can lock the operator out, so only the components that guard against it write there. */
const guarded: readonly (readonly [RegExp, string])[] = [
  [/^\/etc\/ssh\/(?:sshd_config(?:$|\.d\/)|aether-bundle\/)/, "use the section ssh"],
  [/^\/etc\/sudoers(?:$|\.d\/)/, "use the section sudoers"],
  [/^\/etc\/(?:passwd|group|shadow|gshadow)$/, "use the section service_account"],
  [/\/\.ssh\/authorized_keys2?$/, "use authorized_keys in the section ssh"],
  [/^\/(?:proc|sys|dev|var\/lib\/aether-bundle)\//, "choose another place; the section os_tuning sets the kernel's values"],
];

export const hostPath = refine(absolutePath, (path, fault) => {
  const hint = guarded.find(([pattern]) => pattern.test(path))?.[1];
  if (hint !== undefined) fault([], `must not be ${path}`, hint);
  return path;
});

export const fileOwner = text(/^[a-z_][a-z0-9_-]*(?::[a-z_][a-z0-9_-]*)?$/, "USER or USER:GROUP", 65);

const unit = record({
  name: text(/^\w[\w@:.-]*\.(?:service|socket|timer|path|mount|target)$/, "a unit with its suffix, such as chrony.service", 255),
  /** Files and folders of this component. A change of one restarts the unit, as a change of its own unit file does. */
  restart_on: optional(list(absolutePath, { most: 64 })),
});
export type Unit = TypeOf<typeof unit>;

/** The spec's section `units`. Each is enabled and started. */
export const units = list(shorthand("name", unit), { most: 64, unique: ({ name }) => name });

/** The content of `/etc/motd` is the component's file `etc/motd`. */
const placedFile = record({ path: hostPath, mode: optional(fileMode), owner: optional(fileOwner) });

export const filesSettings = record({
  files: optional(list(placedFile, { most: 50_000, unique: ({ path }) => path }), []),
  units: optional(units, []),
});
export type FilesSettings = TypeOf<typeof filesSettings>;
