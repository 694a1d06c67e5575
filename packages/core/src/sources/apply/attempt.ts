/** Tries the ordinary commands of objects one after another, as their caller, and collects what they would write. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Command, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import type { Question } from "../../delivery/copies/shapes.ts";
import { DeploymentRequested } from "../../delivery/deployment/events.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import type { ObjectKind } from "../object/kind.ts";
import { idOf, objectText, type Named } from "../object/object.ts";
import type { Change, PlanFault } from "./shapes.ts";

/** Of the warnings that a git source weighs by its own rules. `pruned-services`: no change of the plan names them. */
export type WarningKind = "removal" | "pruned-services" | "rollback";

export class Attempt {
  /** The world after all that has been accepted so far. */
  readonly draft: DraftWorld;
  readonly events: DomainEvent[] = [];
  readonly changes: Change[] = [];
  readonly faults: PlanFault[] = [];
  readonly warnings: string[] = [];
  readonly warningKinds = new Map<string, WarningKind>();
  readonly questions: Question[] = [];
  readonly notes: string[] = [];
  /** Of the events that {@link change} has kept. */
  eventBytes = 0;
  readonly context: DecideContext;
  readonly #registry: Registry;

  constructor(registry: Registry, world: World, context: DecideContext) {
    this.#registry = registry;
    this.context = context;
    this.draft = new DraftWorld(world, registry, context);
  }

  fault(object: Named | null, { reason, message, hint }: Rejection, owner?: string): undefined {
    const isNamed = object === null || message.includes(objectText(object));
    const text = isNamed ? message : `${objectText(object)}: ${message}`;
    this.faults.push({
      object: object && idOf(object),
      path: [],
      reason,
      message: text,
      hint,
      ...(owner !== undefined && { owner }),
    });
  }

  warn(kind: WarningKind, texts: readonly string[]): void {
    this.warnings.push(...texts);
    for (const text of texts) this.warningKinds.set(text, kind);
  }

  /** What the store checks before it lets a command be decided. */
  authorize(type: string): Rejection | null {
    const { actor } = this.context;
    const { roles = [], tenants } = this.#registry.command(type) ?? {};
    if (roles.includes(actor.role) && (tenants === "own" || tenantOf(actor) === undefined)) return null;
    return reject("forbidden", `${actor.role} ${actor.name} may not issue ${type}`, "ask an operator of the whole cluster");
  }

  parse(input: Command): Command | Rejection {
    return this.authorize(input.type) ?? this.#typeOf(input).parse(input);
  }

  decide(input: Command): Decision {
    const command = this.parse(input);
    if (!("type" in command)) return command;
    return this.#typeOf(input).decide(this.draft, command, { ...this.context, isPlanStep: true, plannedBytes: this.eventBytes });
  }

  /**
   * Tries all commands of one object, and keeps their events only if all are accepted and the object changes. So a file that is as it was
   * does not start a workload that somebody has stopped. Returns the commands' answers. `formerName`: the object that they rename.
   */
  change(kind: ObjectKind, name: string, commands: readonly Command[], formerName = name): readonly unknown[] | Rejection {
    const before = kind.read(this.draft, formerName) ?? null;
    const events: DomainEvent[] = [];
    const answers: unknown[] = [];
    const undos: (() => void)[] = [];
    const undo = (): void => undos.toReversed().forEach((each) => each());
    for (const command of commands) {
      const decision = this.decide(command);
      if ("rejected" in decision) {
        undo();
        return decision;
      }
      undos.push(this.draft.apply(decision.events));
      events.push(...decision.events);
      answers.push(decision.answer);
    }
    const after = kind.read(this.draft, name) ?? null;
    const deployments = events.flatMap(({ type, id }) => (type === DeploymentRequested.type ? id : []));
    // `read` shows neither the value of a secret, for which a service may get a release, nor all parts that further commands remove,
    // such as a service whose first deployment has failed.
    if (isSameJson(before, after) && deployments.length === 0 && commands.length === 1 && formerName === name) {
      undo();
      return answers;
    }
    const action = nameAction(before, after);
    this.changes.push({
      kind: kind.kind,
      name,
      action,
      before,
      after,
      ...(deployments.length > 0 && { deployments }),
      ...(formerName !== name && { renamedFrom: formerName }),
    });
    this.events.push(...events);
    this.eventBytes += jsonBytes(events);
    if (after !== null) this.draft.apply(kind.reserve?.(this.draft, after, name) ?? []);
    return answers;
  }

  #typeOf({ type }: Command) {
    const found = this.#registry.command(type);
    if (found === undefined) throw new Error(`there is no command ${type}`);
    return found;
  }
}

function nameAction(before: unknown, after: unknown): "add" | "change" | "remove" {
  if (after === null) return "remove";
  return before === null ? "add" : "change";
}
