/** What the messages of Redfish services mean, where the status does not say it. The first row that fits counts. */
import { at, listAt, textAt } from "../../bmc/json.ts";

type Meaning = "busy" | "no-sessions" | "wrong-state" | "settling" | "password-expired";

interface Quirk {
  readonly of: string;
  /** The last part of the message's id. The parts before it change with the firmware. */
  readonly key: string;
  readonly argument?: string;
  readonly means: Meaning;
  readonly source: string;
}

const base = "DMTF DSP8011, the registry Base";
const sushy = "openstack/sushy, sushy/connector.py";

const quirks: readonly Quirk[] = [
  { of: "all", key: "SessionLimitExceeded", means: "no-sessions", source: base },
  { of: "all", key: "CreateLimitReachedForResource", means: "no-sessions", source: base },
  { of: "all", key: "ServiceTemporarilyUnavailable", means: "busy", source: base },
  { of: "iDRAC", key: "RAC0218", means: "no-sessions", source: "github.com/stmcginnis/gofish/issues/75" },
  { of: "iDRAC", key: "SYS518", means: "busy", source: sushy },
  { of: "iDRAC", key: "RAC0679", means: "busy", source: "openstack/sushy, sushy/oem/dell/constants.py" },
  {
    of: "iDRAC 10",
    key: "ActionParameterValueConflict",
    means: "settling",
    source: "openstack/ironic, ironic/drivers/modules/redfish/power.py",
  },
  {
    of: "iLO",
    key: "InvalidOperationForSystemState",
    argument: "Power is off",
    means: "wrong-state",
    source: "github.com/goldyfruit/ansible-ilo/issues/1",
  },
  { of: "iLO", key: "InvalidOperationForSystemState", means: "busy", source: sushy },
  {
    of: "XClarity",
    key: "PasswordChangeRequired",
    means: "password-expired",
    source: "XClarity Controller REST API Guide, ch. 4",
  },
];

export function classifyError(body: unknown): Meaning | undefined {
  const messages = extractMessages(body);
  return quirks.find(({ key, argument }) =>
    messages.some(({ id, args }) => id.endsWith(`.${key}`) && (argument === undefined || args.includes(argument))),
  )?.means;
}

export function explain(body: unknown): string {
  if (classifyError(body) === "password-expired") return "the password must be changed on the device first";
  const [first] = extractMessages(body);
  return first === undefined ? "" : [first.id, first.text ?? first.args.join(", ")].filter(Boolean).join(": ");
}

/** The most specific one first. iLO 4 writes `MessageID`. */
const extractMessages = (body: unknown) =>
  [...listAt(body, "error", "@Message.ExtendedInfo"), at(body, "error")].map((message) => ({
    id: textAt(message, "MessageId") ?? textAt(message, "MessageID") ?? textAt(message, "code") ?? "",
    text: textAt(message, "Message") ?? textAt(message, "message"),
    args: listAt(message, "MessageArgs").filter((argument) => typeof argument === "string"),
  }));
