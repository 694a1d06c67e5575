/** The kinds that stand for commands of `aether site`. None has a field that approves anything, or that opens a gate. */
import { reasonCharsMax } from "@aether/core/internal/cluster/member/events";
import { signatureCharsMax } from "@aether/core/internal/identity/signature/sshsig";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import { windowRule } from "@aether/core/internal/metal/pace/windows";
import { flipModes } from "@aether/core/internal/sites/bond-flip/protocol";
import { profileCharsMax } from "@aether/core/internal/sites/profile/file";
import { volumesMax } from "@aether/core/internal/sites/replication-upgrade/spec";
import { copiesMax } from "@aether/core/internal/storage/drbd/order";
import { listOf, rule, table, text, whole, type Definition, type Properties } from "./schema.ts";
import { demand, forms } from "./value-rules.ts";

const device = demand({ pattern: String.raw`\w[\w.-]{0,14}`, expected: "the name of a network device, such as bond0" });
const window = demand({ pattern: String.raw`([a-z,-]+ )?\d\d?:\d\d-\d\d?:\d\d( \S+)?`, expected: windowRule });
const node = text("A node of Aether.", { minLength: 1, maxLength: 63 });
const distinct = { "x-kubernetes-list-type": "set" };
const unchangeable = { rule: "self == oldSelf", message: "the spec cannot change: delete this object, and create another" };

const operationStatus: Properties = {
  phase: text("The last three are final.", { enum: ["Pending", "Unapproved", "Running", "Succeeded", "Failed", "Cancelled"] }),
  operation: text("Its id for aether operation show and approve."),
  title: text("What the operation does."),
  digest: text("Of the plan. Each approval must quote it."),
  plan: { type: "object", description: "What the digest stands for.", "x-kubernetes-preserve-unknown-fields": true },
  approvedBy: listOf(text("A person of Aether."), { description: "Two people must approve." }),
  clusterId: text("The Aether cluster that has the operation. The credentials of another are refused."),
};
const operationColumns = { Phase: ".status.phase", Operation: ".status.operation", "Digest+": ".status.digest" };

export const bondModeFlipPlan: Definition = {
  about: "One flip of a bond's mode, as by aether site bond flip. It begins when two people have approved it in Aether.",
  shortName: "bmfp",
  spec: table(
    {
      bond: text("The bond's name at both ends.", device),
      to: text("The new mode.", { enum: flipModes }),
      nodes: listOf(node, { description: "Default: the two nodes that have the bond.", minItems: 2, maxItems: 2, ...distinct }),
      primary: listOf(text("A port of the bond.", device), {
        description: "For active-backup: the port of each node, or one name for both. Default: the first by name.",
        minItems: 1,
        maxItems: 2,
      }),
      windows: listOf(text("Such as Sun 02:00-04:00 Europe/Berlin.", window), {
        description: "The flip begins only then. Default: at once.",
        maxItems: 16,
      }),
      confirmWithin: text(
        "Each end goes back unless the flip is confirmed in this time. 10s to 15m. Default: 1m.",
        demand(forms.time),
      ),
      linkTimeout: text("Each end goes back if it has no link for this long. 1s to 2m. Default: 8s.", demand(forms.time)),
      udpPort: whole("That both ends use over the bond. Default: 7479.", { minimum: 1, maximum: 65_535 }),
      reason: text("For those who approve, and for the log.", { maxLength: reasonCharsMax }),
    },
    {
      required: ["bond", "to"],
      "x-kubernetes-validations": [
        unchangeable,
        { rule: "!has(self.primary) || self.to == 'active-backup'", message: "only active-backup has a primary port" },
      ],
    },
  ),
  status: operationStatus,
  columns: { Bond: ".spec.bond", To: ".spec.to", ...operationColumns },
};

export const replicationUpgrade: Definition = {
  about: "More copies for DRBD volumes, as by aether site replicate. It begins when two people have approved it in Aether.",
  shortName: "rup",
  spec: table(
    {
      copies: whole("How many each volume is to have. Three need DRBD 9.", { minimum: 2, maximum: copiesMax, default: 2 }),
      volumes: listOf(text("The id of a volume.", demand({ pattern: String.raw`[^\s,]+`, expected: "the id of one volume" })), {
        description: "Default: all DRBD volumes that have fewer copies.",
        minItems: 1,
        maxItems: volumesMax,
        ...distinct,
      }),
      nodes: listOf(node, {
        description: "Those that may get copies. Default: any with DRBD.",
        minItems: 1,
        maxItems: 16,
        ...distinct,
      }),
      bandwidth: text("The most to copy each second. Default: the profile's, or 50Mi.", demand(forms.size)),
      maxLatency: text("The copy rests while writes take longer. Default: the profile's, or 50ms.", demand(forms.time)),
    },
    { "x-kubernetes-validations": [unchangeable] },
  ),
  status: operationStatus,
  columns: operationColumns,
};

export const edgeProfile: Definition = {
  about:
    "A signed profile that the site adopts, as by aether site profile adopt. Deleting the object leaves the profile in force.",
  spec: table(
    {
      profile: text("The TOML file, exactly as it was signed.", { minLength: 1, maxLength: profileCharsMax }),
      signatures: text("The file that aether site profile sign has written.", {
        maxLength: signatureLimits.signatures * signatureCharsMax,
        ...rule(
          "self.contains('-----BEGIN SSH SIGNATURE-----') && self.contains('-----END SSH SIGNATURE-----')",
          "must be the content of the .sig file that aether site profile sign writes",
        ),
      }),
    },
    { required: ["profile", "signatures"] },
  ),
  status: {
    name: text("Of the profile that was last adopted from this object."),
    version: whole("Its version."),
    digest: text("Of its text, as aether site profile show has it."),
    adoptedGeneration: whole("The generation of the object that had it.", { format: "int64" }),
    deviations: listOf(table({ key: text("The profile's key."), text: text("How the site differs.") }), {
      description: "The first 20, while the profile is in force.",
    }),
  },
  columns: { Profile: ".status.name", Version: ".status.version" },
};
