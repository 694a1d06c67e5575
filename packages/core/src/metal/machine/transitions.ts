/** The lifecycle as data. `evolveMachine` refuses any other step, and the diagram of docs/internals/metal.md is made from this. */
import type { MachineEvent } from "./events.ts";

export const phases = [
  "discovered",
  "inspected",
  "commissioned",
  "install-pending",
  "installing",
  "installed",
  "active",
  "draining",
  "reprovisioning",
  "rescue",
  "failed",
  "retired",
] as const;
export type Phase = (typeof phases)[number];

export interface Transition {
  /** Null: the machine has no row. */
  readonly from: readonly (Phase | null)[];
  readonly to: Phase | null;
  /** For the manual. */
  readonly when: string;
}

export const machineTransitions = {
  MachineDiscovered: { from: [null], to: "discovered", when: "it boots the image, and the token has a use left" },
  MachineAdopted: { from: [null], to: "active", when: "`machine adopt`" },
  MachineInspected: { from: ["discovered"], to: "inspected", when: "its facts arrive" },
  MachineCommissioned: {
    from: ["inspected"],
    to: "commissioned",
    when: "it has a class, a name and exactly one root disk, and has passed its tests",
  },
  MachineUnassigned: { from: ["commissioned"], to: "inspected", when: "its hardware or its rule has changed" },
  MachinePlanned: {
    from: ["commissioned", "installed", "reprovisioning", "failed"],
    to: "install-pending",
    when: "a consent covers every disk that the plan writes",
  },
  MachinePlanWithdrawn: { from: ["install-pending"], to: "commissioned", when: "the plan is outdated, expired or cancelled" },
  MachineInstallBegun: {
    from: ["install-pending", "installing"],
    to: "installing",
    when: "the installer uses its install token",
  },
  MachineInstalled: { from: ["installing"], to: "installed", when: "the installer's receipt, or the system's first report" },
  MachineActivated: {
    from: ["installed", "draining", "rescue", "failed"],
    to: "active",
    when: "its agent runs the planned system; later, `node undrain`, the end of a rescue, or `machine approve`",
  },
  MachineDrainStarted: { from: ["active"], to: "draining", when: "its node is drained, or an operator asks for what needs that" },
  MachineReprovisioningStarted: {
    from: ["draining", "rescue"],
    to: "reprovisioning",
    when: "nothing runs on it, and it has no sole copy",
  },
  MachineReleased: { from: ["reprovisioning"], to: "inspected", when: "the receipt of the wipe" },
  MachineRescueEntered: {
    from: ["installed", "draining", "failed"],
    to: "rescue",
    when: "after `machine rescue` it boots the image",
  },
  MachineFailed: {
    from: ["discovered", "install-pending", "installing", "installed", "active", "reprovisioning", "rescue"],
    to: "failed",
    when: "a deadline or a fault; from `active` and `rescue` only an operator",
  },
  MachineRediscovered: { from: ["failed"], to: "discovered", when: "it is inspected again" },
  MachineRetired: {
    from: ["discovered", "inspected", "commissioned", "install-pending", "draining", "reprovisioning", "failed"],
    to: "retired",
    when: "`machine retire`",
  },
  MachineForgotten: { from: ["retired"], to: null, when: "`machine forget`" },
} as const satisfies Partial<Record<MachineEvent["type"], Transition>>;

/** Undefined for an event that leaves the phase alone. */
export const transitionOf = (type: string): Transition | undefined =>
  (machineTransitions as Readonly<Record<string, Transition>>)[type];

export const allows = (phase: Phase, type: keyof typeof machineTransitions): boolean =>
  transitionOf(type)?.from.includes(phase) === true;
