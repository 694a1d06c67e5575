/** The commands about a volume's DRBD copies. The id is the volume's. */
import { defineCommand } from "../../kernel/define.ts";
import { NodeName, text } from "../../kernel/fields.ts";

const ofCopy = { roles: ["operator"], id: text(128), fields: { node: NodeName } } as const;

/** Discards the data of a copy that is not current, and fills it again from the primary. It ends a split brain. */
export const ResyncVolumeCopy = defineCommand({ ...ofCopy, type: "ResyncVolumeCopy" });
export const RemoveVolumeCopy = defineCommand({ ...ofCopy, type: "RemoveVolumeCopy" });
export const ReviewDrbd = defineCommand({ type: "ReviewDrbd", roles: ["member"], id: text(128), fields: {} });
