/** What must hold of machines. It follows the log and the computers, and uses none of the product's rules. */
import { hash } from "node:crypto";
import type { AgentEvent } from "@aether/core/internal/cluster/agent/events";
import type { Plan } from "@aether/core/internal/metal/install-protocol/objects";
import type { EventContext } from "@aether/core/internal/kernel/event";
import type { MachineEvent } from "@aether/core/internal/metal/machine/events";
import { hold } from "../../checks/violation.ts";
import type { MachinesPlan } from "../../plan/metal.ts";
import type { Computer } from "./computer.ts";

/** What the log has said of one machine so far. A plan is the order for one installation or wipe, and is known by its digest. */
interface Story {
  /** The plan whose system became active, until the next plan. */
  serves: string | null;
  /** The plan that an installer has reported as installed, until the next plan. */
  installed: string | null;
  /** The plan that is waiting or being carried out. */
  plan: Plan | null;
  /** Disks that an operator has named, for the next or the present plan. */
  consented: readonly string[];
  /** The state of its install token. A machine with one takes one of the slots for concurrent installations. */
  token: "none" | "issued" | "used";
  /** The hash of its latest install token. */
  tokenHash: string;
  /** How often the present plan was begun. */
  attempts: number;
  /** How many wrong install tokens were refused since the last attempt began. */
  bad: number;
  /** The digest of its latest inventory. */
  hardware: string;
  node: string;
  /** Whether the latest request for the machine was forced. */
  force: boolean;
}

/** The names of the rules that are checked in several places. */
const once = "a plan is used once";
const heard = "an installer does not take the place of a node that is heard";
const consent = "no wipe without consent";

export class MachineRules {
  readonly #plan: MachinesPlan;
  readonly #computers: readonly Computer[];
  readonly #stories = new Map<string, Story>();
  readonly #agents = new Map<string, { isHeard: boolean; isDrained: boolean }>();
  /** By digest: whether an operator consented to the plan. */
  readonly #plans = new Map<string, boolean>();
  /** The hashes of all install tokens that were issued. */
  readonly #issued = new Set<string>();
  /** By the hash of an install token: the computer that has presented it. */
  readonly #bearers = new Map<string, string>();
  /** By digest: the computer of a plan's first attempt. An operator's consent covers the data of no other. */
  readonly #beginners = new Map<string, string | undefined>();
  /** The machine of each hardware identity. `#owners` has the machine of each node name and address. */
  readonly #identities = new Map<string, string>();
  readonly #owners = new Map<string, string>();
  /** The tokens of boot images, with the enrollments that each has left. */
  readonly #tokens = new Map<string, { left: number; readonly expires: number }>();

  constructor(plan: MachinesPlan, computers: readonly Computer[]) {
    this.#plan = plan;
    this.#computers = computers;
  }

  /** An installer presents its token. Each boot derives the token from its own key, so one from an earlier boot shows as never issued. */
  shows({ label }: Computer, token: string): void {
    hold(this.#issued.has(hash("sha256", token)), "an install token serves one boot", () => `${label} has an earlier boot's`);
    this.#bearers.set(hash("sha256", token), label);
  }

  /** A computer is about to destroy what these disks hold. */
  wipes({ label, box, hasStrangersData }: Computer, { digest, machine, wipes }: Plan): void {
    const why = (what: string) => () => `${label} wipes ${what} for ${machine}`;
    hold(this.#beginners.has(digest), consent, why("with a plan that was not begun"));
    hold(!wipes.some(({ id }) => id.includes("HDD")), consent, why("the disk that the policy keeps"));
    hold(!hasStrangersData || this.#plans.get(digest) === true, consent, why("somebody's data, by a rule"));
    hold(!hasStrangersData || this.#beginners.get(digest) === label, consent, why("somebody's data, by a clone's consent"));
    const serving = box.system && this.#stories.get(box.system.file.machine)?.serves === box.system.file.plan;
    hold(serving !== true, consent, why("a system that serves"));
  }

  committed(event: MachineEvent | AgentEvent, context: EventContext): void {
    const raw = event as { readonly type: string; readonly uses?: number; readonly expires?: number };
    if (raw.type === "ImageTokenCreated") this.#tokens.set(event.id, { left: raw.uses ?? 0, expires: raw.expires ?? 0 });
    else if (event.type.startsWith("Agent")) this.#ofAgent(event as AgentEvent);
    else if (event.type === "MachineDiscovered") this.#discovered(event, context);
    else {
      const story = this.#stories.get(event.id);
      if (story === undefined) return;
      this.#ofIntent(story, event as MachineEvent, context);
      this.#ofAttempt(story, event as MachineEvent);
    }
  }

  #discovered(
    { id, identity, token: tokenId }: Extract<MachineEvent, { type: "MachineDiscovered" }>,
    { at }: EventContext,
  ): void {
    const token = this.#tokens.get(tokenId);
    const key = JSON.stringify(identity);
    hold(token !== undefined && token.left-- > 0 && at < token.expires, "a token enrolls within its limits", () => id);
    hold(!this.#stories.has(this.#identities.get(key) ?? ""), "a computer is one machine", () => `${id} is ${key} again`);
    this.#identities.set(key, id);
    const none = { serves: null, installed: null, plan: null, consented: [], token: "none" } as const;
    this.#stories.set(id, { ...none, tokenHash: "", attempts: 0, bad: 0, hardware: "", node: "", force: false });
  }

  #ofAgent({ type, id }: AgentEvent): void {
    const agent = (type === "AgentJoined" ? undefined : this.#agents.get(id)) ?? { isHeard: false, isDrained: false };
    if (type === "AgentAdmitted" || type === "AgentReturned") agent.isHeard = true;
    if (type === "AgentSuspected" || type === "AgentLost") agent.isHeard = false;
    if (type === "AgentDrained" || type === "AgentDrainCancelled") agent.isDrained = type === "AgentDrained";
    this.#agents.set(id, agent);
  }

  /** Follows and checks what is decided about a machine: consent, names, plans and activation. */
  #ofIntent(story: Story, event: MachineEvent, { actor }: EventContext): void {
    const { id, type } = event;
    if (type === "WipeConsented" && actor.role === "operator" && event.coversData && event.rule === null)
      story.consented = event.disks;
    if (type === "MachineRequestMade") story.force = event.force;
    if (type === "MachineFactsRecorded") story.hardware = event.digest;
    if (type === "MachineForgotten") this.#stories.delete(id);
    if (/^Machine(?:Unassigned|Released|Retired|Rediscovered|Planned)$/.test(type))
      for (const [what, owner] of this.#owners) if (owner === id) this.#owners.delete(what);
    if (type === "MachineCommissioned" || type === "MachinePlanned") {
      story.node = event.assignment.node;
      for (const what of [event.assignment.node, event.assignment.address ?? id]) {
        const owner = this.#owners.get(what);
        hold(owner === undefined || owner === id, "names and addresses are given once", () => `${what} to ${id}`);
        this.#owners.set(what, id);
      }
    }
    if (type === "MachinePlanned" || type === "WipePlanned") this.#planned(story, event.plan, actor.role === "operator");
    if (type === "MachineRescueEntered" && story.serves !== null)
      hold(this.#agents.get(story.node)?.isHeard === false, heard, () => id);
    if (type === "MachineActivated") {
      story.serves ??= story.installed;
      const has = this.#computers.some(({ booted }) => booted.has(story.serves ?? ""));
      hold(has, "an active machine has the planned system", () => id);
    }
    if (/^Machine(?:Activated|Installed|Released|Retired|Failed|RequestMade)$/.test(type)) story.consented = [];
  }

  #planned(story: Story, plan: Plan, isByOperator: boolean): void {
    const { machine, digest } = plan;
    const agent = this.#agents.get(story.node);
    const isNamed = plan.wipes.every(({ id }) => story.consented.includes(id));
    hold(!this.#plans.has(digest), once, () => `${machine} gets ${digest} again`);
    hold(isNamed || story.serves === null, consent, () => `${machine} has served, and no operator has named its disks`);
    if (story.serves !== null) {
      hold(isByOperator || story.force || agent?.isDrained === true, "a node is drained before its wipe", () => machine);
      hold(agent?.isHeard === false, heard, () => machine);
    }
    this.#plans.set(digest, isNamed);
    Object.assign(story, { plan, serves: null, installed: null, attempts: 0, bad: 0, token: "none" });
  }

  /** Follows and checks how a plan is carried out: install tokens, attempts and the receipt. */
  #ofAttempt(story: Story, event: MachineEvent): void {
    const { id, type } = event;
    if (type === "InstallTokenIssued") {
      hold(story.token === "none" && story.plan !== null, "a machine has one install token", () => id);
      Object.assign(story, { token: "issued", tokenHash: event.hash });
      this.#issued.add(event.hash);
      const taken = [...this.#stories.values()].filter(({ token }) => token !== "none").length;
      hold(taken <= this.#plan.slots, "installations keep to their slots", () => `${taken} with ${id}`);
    }
    if (type === "InstallTokenRefused") story.bad += 1;
    if (type === "MachineInstallBegun" || type === "WipeBegun") {
      hold(
        story.plan?.digest === event.plan && story.token === "issued",
        once,
        () => `${id} begins ${event.plan} with a token ${story.token}`,
      );
      hold(story.plan.inventory === story.hardware, "a plan is for the hardware that it was made for", () => id);
      hold(
        ++story.attempts <= 5 && story.bad < 5,
        "attempts are limited",
        () => `${id}: ${story.attempts}, and ${story.bad} bad ones`,
      );
      if (story.attempts === 1) this.#beginners.set(event.plan, this.#bearers.get(story.tokenHash));
      Object.assign(story, { token: "used", bad: 0 });
    }
    if (type === "MachineInstalled") {
      hold(story.plan?.digest === event.system.plan, once, () => `${id} has a receipt for ${event.system.plan}`);
      story.installed = event.system.plan;
    }
    if (/^Machine(?:Installed|Released|Retired|Failed|PlanWithdrawn)$/.test(type))
      Object.assign(story, { plan: null, token: "none" });
    if (/^Install(?:erBooted|ersClashed|TokenExpired|AttemptFailed)$/.test(type)) story.token = "none";
  }
}
