import { defineCommand } from "../../kernel/define.ts";
import { matching } from "../../kernel/fields.ts";
import { deliveryFields, hubFields } from "./events.ts";

const id = matching(/^current$/, "current");

export const ConnectHub = defineCommand({ type: "ConnectHub", roles: ["operator"], id, fields: hubFields });
export const DisconnectHub = defineCommand({ type: "DisconnectHub", roles: ["operator"], id, fields: {} });
/** With `ifVersion`, so that the outcome is of the hub that the row names. */
export const RecordHubDelivery = defineCommand({ type: "RecordHubDelivery", roles: ["member"], id, fields: deliveryFields });
