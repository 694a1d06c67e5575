/**
 * `renamed_from` in a blueprint. The renames are decided first, and `DeployApplication` then sees a world in which they have happened. Both
 * are one entry, so a refused blueprint renames nothing.
 *
 * | the former name | the new name | |
 * |---|---|---|
 * | is in use | is free | it is renamed |
 * | is not in use | | nothing happens, so the key can stay in the file, and works in a new cluster |
 * | is in use | is in use | refused, unless this very rename is on record: then the former name has a new holder |
 *
 * A blueprint cannot declare a name and rename it away, since its next deployment would rename the new holder too. So it cannot swap names.
 */
import { reject, type CommandType, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Noun } from "../../kernel/noun.ts";
import type { Registry } from "../../kernel/registry.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { scopedNamesIn, splitFullName } from "../../workloads/names/names.ts";
import { DeployApplication } from "../application/commands.ts";
import { services } from "../application/state.ts";
import type { Renamed } from "./commands.ts";
import { renameFaults } from "./faults.ts";
import { findRenamedAway, movedSecretRefusal } from "./former-names.ts";
import type { Application } from "../../workloads/names/application-names.ts";
import { noRename, renameApplication, renamePart, type Rename } from "./plan.ts";
import { routeText } from "../routing/plan.ts";

type Deploy = typeof DeployApplication.Type;

/** `registry` is a function, because this noun is one of its nouns. */
export const withBlueprintRenames = (registry: () => Registry, noun: Noun): Noun => ({
  ...noun,
  commands: noun.commands.map((type): CommandType => {
    if (type.type !== DeployApplication.type) return type;
    return { ...type, decide: (world, command, context) => deployRenamed(registry(), type, world, command as Deploy, context) };
  }),
});

function deployRenamed(registry: Registry, rule: CommandType, world: World, command: Deploy, context: DecideContext): Decision {
  const application = { name: command.id, tenant: command.tenant ?? tenantOf(context.actor) ?? null };
  // The rule refuses a blueprint for another tenant, and nothing here may tell of that tenant's names before.
  if (!sees(context.actor, application.tenant)) return rule.decide(world, command, context);
  const draft = command.renames === undefined ? undefined : new DraftWorld(world, registry, context);
  const rename = draft === undefined ? noRename : applyRenames(draft, application, command);
  if ("rejected" in rename) return rename;

  const decision = rule.decide(draft ?? world, command, context);
  if ("rejected" in decision) return withRenameHint(draft ?? world, application, command, decision);
  const specs = [...command.services.map(({ content }) => content.spec), ...(command.jobs ?? []).map(({ spec }) => spec)];
  const refusal = movedSecretRefusal(draft ?? world, application, specs);
  if (refusal !== null) return refusal;
  if (rename.events.length === 0) return decision;
  const events = command.dryRun === true ? [] : [...rename.events, ...decision.events];
  return { ...decision, events, answer: { ...(decision.answer as object), renamed: rename.renamed } };
}

/** The application comes first, so that its parts are looked up under its new name. */
function applyRenames(draft: DraftWorld, application: Application, command: Deploy): Rename | Rejection {
  const { renames = {}, services: declared, jobs = [] } = command;
  const [fault] = renameFaults(renames, [...declared, ...jobs]);
  if (fault !== undefined) return reject("invalid", fault.message, fault.hint);

  const steps = [
    () => planApplicationRename(draft, application, renames.application),
    ...(renames.parts ?? []).map(
      ({ from, to }) =>
        () =>
          planPartRename(draft, application, command, from, to),
    ),
  ];
  const events: DomainEvent[] = [];
  const renamed: Renamed[number][] = [];
  for (const plan of steps) {
    const rename = plan();
    if ("rejected" in rename) return rename;
    draft.apply(rename.events);
    events.push(...rename.events);
    renamed.push(...rename.renamed);
  }
  return { events, renamed };
}

function planApplicationRename(world: World, application: Application, from: string | undefined): Rename | Rejection {
  if (from === undefined || from === application.name) return noRename;
  const former = { ...application, name: from };
  if (!isRunning(world, application)) return renameApplication(world, former, application.name);
  const isDone = findRenamedAway(world, former).some(({ row }) => row.application === application.name);
  if (isDone || !isRunning(world, former)) return noRename;
  return bothExist(from, application.name, application.name);
}

function planPartRename(world: World, application: Application, command: Deploy, from: string, to: string): Rename | Rejection {
  const present = scopedNamesIn(world, application.name).filter(({ tenant }) => tenant === application.tenant);
  const source = present.find(({ name }) => name === from);
  const target = present.find(({ name }) => name === to);
  if (target !== undefined) {
    const formerNames = world.get(services, target.id)?.row.formerNames ?? [];
    const isDone = formerNames.some((each) => splitFullName(each).name === from);
    const isLeaving = source === undefined || world.get(services, source.id)?.row.removing === true;
    return isDone || isLeaving ? noRename : bothExist(from, to, `${application.name}/${to}`);
  }
  const kind = command.services.some(({ name }) => name === to) ? "service" : "job";
  if (source !== undefined && source.kind !== kind)
    return reject("conflict", `${from} is a ${source.kind}, and cannot become the ${kind} ${to}`, "take renamed_from out");
  return renamePart(world, application, from, to);
}

/** A new application that wants the route of another one of its tenant may be that application under a new name. */
function withRenameHint(world: World, application: Application, command: Deploy, refusal: Rejection): Rejection {
  if (refusal.reason !== "conflict" || isRunning(world, application)) return refusal;
  const wanted = command.services
    .flatMap(({ content }) => content.routes.map(routeText))
    .filter((route) => refusal.message.includes(route));
  const holder = [...world.all(services)].find(
    ({ row }) => row.tenant === application.tenant && row.stable?.routes.some((route) => wanted.includes(routeText(route))),
  );
  // A stage or a preview is another application on purpose.
  if (holder === undefined || holder.row.stage !== (command.stage ?? null) || command.copyOf !== undefined) return refusal;
  const hint = `if ${holder.row.application} is being renamed, write renamed_from = "${holder.row.application}" at the top of the blueprint`;
  return { ...refusal, hint: `${hint}; else: ${refusal.hint}` };
}

const isRunning = (world: World, { name, tenant }: Application): boolean =>
  world.by(services, "application", name).some(({ row }) => row.tenant === tenant);

const bothExist = (from: string, to: string, fullName: string): Rejection =>
  reject(
    "conflict",
    `${to} is to be renamed from ${from}, but both exist`,
    `take renamed_from out; or, if the data is in ${from}, make room first: aether app rename ${fullName} spare`,
  );
