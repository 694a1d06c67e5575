/** The protocol between an installer and a member (docs/internals/metal.md). Without Schemas, so that the installer stays small. */
import { declarationDigest } from "../../identity/signature/declaration.ts";
import type { SentTrust } from "../../identity/signature/trust.ts";
import type { System } from "../objects/objects.ts";
import type { MachineIdentity, MachineInventory } from "../hardware/inventory.ts";
import type { TestedPart, TestResult, TestSuite } from "./hardware-tests.ts";
import type { InstallPlan, NodeAssignment, WipePlan } from "./objects.ts";

/** On the port for agents. A call is a POST of JSON to this path and the call's name. */
export const installPath = "/v1/install/";
/** GET, with a range; the digest follows. */
export const installArtifactsPath = `${installPath}artifacts/`;
/** The longest that a member keeps `order` waiting. */
export const pollMs = 25_000;
/** During a long step an installer repeats its report at least this often. */
export const stepRepeatMs = 60_000;
/** The installed system's {@link MachineFile}. */
export const machineFilePath = "/etc/aether/machine.json";

export interface MachineFile {
  readonly machine: string;
  /** The plan's digest. */
  readonly plan: string;
  /** {@link systemDigest}. */
  readonly system: string;
}

export const systemDigest = (system: System): string =>
  system.driver === "image" ? system.digest : `${system.flake}#${system.attribute}`;

/** The GUID that an installer gives the root disk's GPT. By it the cluster knows the disk for this plan's own after a power cut. */
export const plannedTableUuid = (planDigest: string): string =>
  planDigest.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");

/** What signers sign. A flake's is that of a host deployment which names the same flake and attribute, so one signature serves both. */
export const signedDigest = (system: System): string => (system.driver === "image" ? system.digest : declarationDigest(system));

/** In no event, row or backup. The keys of the agent and of SSH are made on the machine. */
export interface BootstrapSecrets {
  /** For one `begin` of this boot. */
  readonly installToken: string;
  /** Base64, for the cloud-init of a claimed machine. */
  readonly userData?: string;
}

/** With the key and the members' addresses, this is the identity in an agent's folder. */
export interface AgentCredentials {
  readonly name: string;
  readonly clusterId: string;
  readonly origin: string;
  readonly generation: number;
  readonly ca: string;
  readonly certificate: string;
}

export type Order =
  /** `next` is the command by which an operator goes on, or empty. */
  | { readonly order: "wait"; readonly reason: string; readonly next: string }
  /** Send `facts`. */
  | { readonly order: "inspect" }
  /** Run these tests, and send `test-results`. */
  | { readonly order: "test"; readonly suite: TestSuite; readonly digest: string }
  | {
      readonly order: "install";
      readonly assignment: NodeAssignment;
      readonly plan: InstallPlan;
      readonly secrets: BootstrapSecrets;
      /** Only where the cluster has signers. `now` is the cluster's time, since a new machine's clock may say anything. */
      readonly trust?: SentTrust & { readonly now: number };
    }
  | { readonly order: "wipe"; readonly plan: WipePlan; readonly secrets: BootstrapSecrets }
  /** Keep a shell open until another order comes. */
  | { readonly order: "rescue" }
  /** An installer that finds no system to boot goes on asking. */
  | { readonly order: "boot-disk"; readonly reason: string };

type Done = Readonly<Record<string, never>>;

/**
 * Each has the header `authorization: Bearer KEY`: 64 hex digits, drawn at boot. `plan` is always the plan's digest.
 * A refusal is `{reason, message, hint}`. After `unauthenticated` announce again; after any other, ask for the order again.
 */
export interface InstallCalls {
  /** `token`: the secret part of the image's token. `boot`: the kernel's boot id. `canTest`: it knows the order `test`. */
  readonly announce: {
    readonly request: {
      readonly token: string;
      readonly identity: MachineIdentity;
      readonly boot: string;
      readonly canTest?: true;
    };
    readonly answer: { readonly machine: string };
  };
  readonly facts: { readonly request: { readonly facts: MachineInventory }; readonly answer: Done };
  /** `suite`: the digest of the order `test`. A part has started, or goes on. */
  readonly "test-progress": {
    readonly request: { readonly suite: string; readonly part: TestedPart; readonly percent: number };
    readonly answer: Done;
  };
  readonly "test-results": {
    readonly request: { readonly suite: string; readonly results: readonly TestResult[] };
    readonly answer: Done;
  };
  /** Traffic for the test of links. */
  readonly echo: { readonly request: { readonly text: string }; readonly answer: { readonly text: string } };
  /** A long poll: with the `tag` of the last answer as `after`, it waits for a different order. */
  readonly order: { readonly request: { readonly after?: string }; readonly answer: Order & { readonly tag: string } };
  /**
   * The installer writes to no disk before this call is answered. `disk`: the id of the first of `plan.wipes` as the installer resolves it
   * again, or null. `userData`: it passes on that of the order, which not every image does.
   */
  readonly begin: {
    readonly request: { readonly plan: string; readonly token: string; readonly disk: string | null; readonly userData?: true };
    readonly answer: { readonly attempt: number };
  };
  /** A step has started; `step` is lower-case words and hyphens. With `error` it has failed, which ends the attempt, and with `final` the plan. */
  readonly step: {
    readonly request: { readonly plan: string; readonly step: string; readonly error?: string; readonly final?: boolean };
    readonly answer: Done;
  };
  /**
   * `request`: PKCS#10 for the agent's P-256 key. `hostKey`: the system's public SSH host key. Ask late: from now on the cluster listens for
   * that agent.
   */
  readonly certify: {
    readonly request: { readonly plan: string; readonly request: string; readonly hostKey?: string };
    readonly answer: AgentCredentials;
  };
  /** All is on disk. `system` is the digest of what was written, and null after a wipe. */
  readonly receipt: {
    readonly request: { readonly plan: string; readonly disk: string; readonly system: string | null };
    readonly answer: Done;
  };
}

export type CallName = keyof InstallCalls;
export type CallRequest<N extends CallName> = InstallCalls[N]["request"];
export type CallAnswer<N extends CallName> = InstallCalls[N]["answer"];
