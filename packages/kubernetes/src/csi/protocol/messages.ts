/** What requests hold, and the checks that several calls share. */
import { status } from "@grpc/grpc-js";

export type Strings = Readonly<Record<string, string>>;

export interface VolumeCapability {
  readonly block: object | null;
  readonly mount: { readonly fsType: string; readonly mountFlags: readonly string[] } | null;
  readonly accessMode: { readonly mode: number } | null;
}

/** 0 is no bound. */
export interface CapacityRange {
  readonly requiredBytes: number;
  readonly limitBytes: number;
}

export interface Topology {
  readonly segments: Strings;
}

/** The answer to a call that has failed. The sidecars and the kubelet put its message into an event. */
export class CsiError extends Error {
  readonly code: status;
  constructor(code: keyof typeof status, message: string) {
    super(message);
    this.code = status[code];
  }
}

/** All that keep a volume on one machine. Kubernetes uses the last two for ReadWriteOncePod and ReadWriteOnce. */
export const accessModes = { writer: 1, reader: 2, singleWriter: 6, multiWriter: 7 } as const;

/** Gives the value of a required field. */
export function required<T>(value: T | null, field: string): T {
  if (value !== null && value !== "" && !(Array.isArray(value) && value.length === 0)) return value;
  throw new CsiError("INVALID_ARGUMENT", `the request lacks ${field}`);
}

/** Why no volume has this capability, or undefined. */
export function explainUnsupported({ block, mount, accessMode }: VolumeCapability): string | undefined {
  if (!Object.values<number>(accessModes).includes(required(accessMode, "an access mode").mode))
    return "a disk is in one machine at a time; use ReadWriteOnce or ReadWriteOncePod";
  required(block ?? mount, "an access type");
  const fsType = mount?.fsType.toLowerCase() ?? "";
  return ["", "ext4"].includes(fsType) ? undefined : `the file system ${fsType} is not supported; use ext4, or volumeMode: Block`;
}

export function checkCapability(given: VolumeCapability | null): VolumeCapability {
  const capability = required(given, "a volume capability");
  const why = explainUnsupported(capability);
  if (why !== undefined) throw new CsiError("INVALID_ARGUMENT", why);
  return capability;
}
