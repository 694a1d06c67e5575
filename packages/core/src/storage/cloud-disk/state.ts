/** A vendor's disk that holds volumes. `node` says where it should be, and `attachment` how far the vendor and the node have followed. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Epoch, Stamp } from "../../kernel/view.ts";
import type { Stored, Table } from "../../kernel/world.ts";
import type { CloudDiskEvent, Made } from "./events.ts";
import type { CloudDiskReport } from "./order.ts";

export interface CloudDiskRow {
  readonly owner: string;
  /** Null for an adopted disk that is not assigned yet. */
  readonly node: string | null;
  /** The size that it is to have. The vendor may have made it larger. */
  readonly sizeGiB: number;
  /** Null until the vendor has made it. */
  readonly made: Made | null;
  readonly isFormatted: boolean;
  readonly attachment: Attachment | null;
  /** `lost`: the vendor no longer has it. */
  readonly state: "kept" | "lost" | "deleting";
  /** Why the last call to the vendor failed. */
  readonly fault: string | null;
  /** The node that gets it once its users have stopped. */
  readonly target?: string;
  /** Why no node can take it, while it must leave its own. */
  readonly delay?: string;
}
export type CloudDisk = Stored<CloudDiskRow>;

export interface Attachment {
  readonly node: string;
  /** Of the node's agent. */
  readonly incarnation: number;
  /** The vendor's id of the node's machine. */
  readonly machine: string;
  /** In this order. The node knows of the disk while it is `attached` or `releasing`. */
  readonly phase: "attaching" | "attached" | "releasing" | "detaching";
  /** When the phase began. */
  readonly since: number;
  /** The entry that gave the node's present order. */
  readonly round: Epoch;
  readonly devices: readonly string[];
  readonly report: { readonly stamp: Stamp; readonly state: CloudDiskReport; readonly at: number } | null;
}

/** A device that has not come after this time is detached and attached again. Vendors report attachments that the guest never sees. */
export const deviceWaitMs = 90_000;

export const cloudDisks: Table<CloudDiskRow, "view" | "node" | "is"> = {
  name: "cloud-disk",
  indexes: {
    view: ({ attachment }) => (attachment?.phase === "attached" || attachment?.phase === "releasing" ? [attachment.node] : []),
    // A disk on its way takes an attachment of both machines.
    node: ({ node, target, attachment }) => [...new Set([node ?? [], target ?? [], attachment?.node ?? []].flat())],
    is: (row) => [...(isAtRest(row) ? [] : ["changing"]), ...(row.delay === undefined ? [] : ["delayed"])],
  },
  due: ({ attachment }) => (attachment?.phase === "attached" ? reattachAt(attachment) : null),
};

const isAtRest = ({ made, attachment, sizeGiB }: CloudDiskRow): boolean =>
  made !== null && made.sizeGiB >= sizeGiB && attachment?.phase === "attached";

/** The node's answer to its present order. */
export function answerOf({ report, round }: Attachment): CloudDiskReport | undefined {
  const isCurrent = report?.state.round.index === round.index && report.state.round.generation === round.generation;
  return isCurrent ? report.state : undefined;
}

/** Null unless the node says that it lacks the device. */
export function reattachAt(attachment: Attachment): number | null {
  const isMissing = answerOf(attachment)?.state === "missing";
  return isMissing && attachment.report !== null ? attachment.report.at + deviceWaitMs : null;
}

/** Whether the node that is to have the disk has mounted it, so that its volumes can be used. */
export const isMounted = ({ node, attachment }: CloudDiskRow): boolean =>
  attachment?.node === node && attachment.phase === "attached" && answerOf(attachment)?.state === "mounted";

export function evolveCloudDisk(
  row: CloudDiskRow | undefined,
  event: CloudDiskEvent,
  entry: EventContext,
): CloudDiskRow | undefined {
  const fresh = { attachment: null, state: "kept", fault: null } as const;
  if (event.type === "CloudDiskOrdered")
    return { ...fresh, owner: event.owner, node: event.node, sizeGiB: event.sizeGiB, made: null, isFormatted: false };
  if (event.type === "CloudDiskAdopted")
    return { ...fresh, owner: event.owner, node: null, sizeGiB: event.sizeGiB, made: madeOf(event), isFormatted: true };
  if (row === undefined) throw new Error(`${event.type} of cloud disk ${event.id}, which does not exist`);

  const changeAttachment = (change: Partial<Attachment>): CloudDiskRow => ({
    ...row,
    attachment: row.attachment && { ...row.attachment, ...change },
  });
  const { index, at } = entry;
  switch (event.type) {
    case "CloudDiskMade":
      return { ...row, made: madeOf(event), fault: null };
    case "CloudDiskAssigned":
      return { ...withoutMove(row), node: event.node };
    case "CloudDiskMovePlanned":
      return { ...withoutMove(row), target: event.node };
    case "CloudDiskMoveDelayed":
      return { ...withoutMove(row), ...(event.why !== null && { delay: event.why }) };
    case "CloudDiskAttachOrdered": {
      const { node, incarnation, machine, generation } = event;
      const round = { generation, index };
      return {
        ...row,
        attachment: { node, incarnation, machine, round, phase: "attaching", since: at, devices: [], report: null },
      };
    }
    case "CloudDiskAttached":
      return { ...changeAttachment({ phase: "attached", since: at, devices: event.devices }), fault: null };
    case "CloudDiskFormatted":
      return { ...changeAttachment({ round: { generation: event.generation, index } }), isFormatted: true };
    case "CloudDiskReported":
      return changeAttachment({ report: { stamp: event.stamp, state: event.state, at } });
    case "CloudDiskReleaseOrdered":
      return changeAttachment({ phase: "releasing", since: at, round: { generation: event.generation, index } });
    case "CloudDiskDetachOrdered":
      return changeAttachment({ phase: "detaching", since: at });
    case "CloudDiskDetached":
      return { ...row, attachment: null, fault: null };
    case "CloudDiskGrowOrdered":
      return { ...row, sizeGiB: event.sizeGiB };
    case "CloudDiskGrown":
      return { ...row, made: row.made && { ...row.made, sizeGiB: event.sizeGiB }, fault: null };
    case "CloudDiskCallFailed":
      return { ...row, fault: event.fault };
    case "CloudDiskLost":
      return { ...withoutMove(row), state: "lost", attachment: null, fault: null };
    case "CloudDiskDeletionOrdered":
      return { ...withoutMove(row), state: "deleting" };
    case "CloudDiskDeleted":
      return undefined;
    default:
      throw foreignEvent("cloud-disk", event);
  }
}

const withoutMove = ({ target: _target, delay: _delay, ...row }: CloudDiskRow): CloudDiskRow => row;

export const madeOf = ({ ref, zone, kind, sizeGiB, uuid }: Made): Made => ({ ref, zone, kind, sizeGiB, uuid });
