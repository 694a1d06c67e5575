import { DeployApplication } from "@aether/core/internal/delivery/application/commands";
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { declaredJob } from "@aether/core/internal/delivery/blueprint/job";
import { fitPart } from "@aether/core/internal/delivery/blueprint/machine-disks";
import { parseBlueprint, type Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { declaredService } from "@aether/core/internal/delivery/blueprint/service";
import { isName, name as nameValue } from "@aether/core/internal/workloads/spec/keys/values";
import { artifactsIn } from "@aether/core/internal/sources/object/artifacts";
import type { Consent } from "@aether/core/internal/cluster/consent/commands";
import { hasStakes } from "@aether/core/internal/cluster/consent/shapes";
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { readContexts } from "../../base/context/contexts.ts";
import { readStakes } from "../../base/placement/stakes.ts";
import { composeFlags } from "../compose/commands.ts";
import type { ComposeBlueprint } from "../compose/deploy.ts";
import { holdsOtherVariables, refuseNewPasswords, toProjectValues } from "../compose/secrets.ts";
import { pinnedPolicy } from "../scaling/pin-model.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmedVolumes, confirmStakes, stakesText } from "../../base/terminal/confirm-stakes.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { isYaml, refuseOtherKind } from "../../base/terminal/file-kind.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { suggest } from "../../base/terminal/suggest.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import { beside, faultsFailure, fileEnvironment, withAbsolutePaths } from "../../workloads/workload/file.ts";
import { listBackupWarnings, listFitWarnings, listWaiting, type Planned } from "../../workloads/workload/fit-warnings.ts";
import { checkLocalArtifact, pinnedSpec, readClusterFacts, type Pins } from "../../workloads/workload/pin.ts";
import { warn, warnOfUnknownNames } from "../../workloads/workload/warnings.ts";
import { blueprintDefault, strategies } from "./commands.ts";
import { answerQuestions, chosenName, lifetimeLines, readCopyFields } from "./copies.ts";
import { checkRoutePasswords, followUndeployedRoutes, warnOfUnconfirmedProtection } from "./follow-routes.ts";
import { followToConclusion, noteUncheckedServing, requireServing, type FinalCheck, type Following } from "./follow.ts";
import { blueprintText, fileWarnings, buildPreview, omitUnchanged } from "./preview.ts";
import { refuseTakenPorts } from "./taken-ports.ts";
import { changesConversion, planLines } from "./text.ts";
import { checkAgents } from "./unrunnable.ts";
import { ownTenant } from "../../base/pki/person.ts";
import { lookUpFullNames } from "../../base/names/lookup.ts";

/** `aether deploy FILE`. */
export const run: Run = async (call, shell) => {
  const blueprint = await readBlueprint(call, shell);
  const { name } = blueprint;
  const isDry = call.switched("dry-run");
  const copy = readCopyFields(call, blueprint);
  const isOffline = isDry && (await readContexts(shell.home)).contexts.length === 0;
  // What a Compose file becomes depends on the cluster, so its warnings come later.
  const earlyWarnings = "forCluster" in blueprint && !isOffline ? undefined : warn(shell, fileWarnings(blueprint));
  if (isOffline) return previewOffline(blueprint, call, shell, earlyWarnings);
  return withConnection(call, shell, async (connection) => {
    const pins: Pins = new Map();
    const fitted =
      "forCluster" in blueprint
        ? await blueprint.forCluster(connection.api, await ownTenant(connection.context), pins)
        : blueprint;
    const warningsOfFile = earlyWarnings ?? warn(shell, fileWarnings(fitted));
    // What would be refused is refused before anything is uploaded.
    const requests = prepareRequests(fitted, { connection, call, shell }, pins);
    const compared =
      "storeSecrets" in blueprint ? await blueprint.storeSecrets(connection.api, { dryRun: true, isQuiet: !isDry }) : undefined;
    await refuseNewPasswords(connection.api, compared ?? []);
    const unanswered = { ...(await requests.forPlan()), ...copy, ...toProjectValues(compared ?? []) };
    const planned = await submit(connection, name, unanswered);
    const answers = await answerQuestions(shell, name, planned, isDry);
    const answered = { ...copy, ...(answers.length > 0 && { confirm: [...(copy.confirm ?? []), ...answers] }) };
    const request = { ...unanswered, ...answered };
    const newSecrets = (compared ?? []).flatMap((secret) => (secret.outcome === "created" ? secret.name : []));
    const toFit = toPlanned(name, request, newSecrets);
    if ("forCluster" in blueprint) await requireFreePorts(connection, toFit, planned);
    if ("forCluster" in blueprint && !isDry) await blueprint.confirmEmptyStart();
    if ("forCluster" in blueprint && !isDry) await blueprint.confirmClosedRoutes(call.switched("yes"));
    if (planned.shortfalls !== undefined && !isDry) await confirm(shell, planned.shortfalls.join("; "), call.switched("yes"));
    const uploads = artifactsIn({ kind: "application", name, spec: request }).map(({ digest }) => digest);
    const stakes = await readStakes(connection.api, DeployApplication.unparsed(name, { ...request, dryRun: false }), uploads);
    const consent = isDry ? {} : await confirmStakes(shell, stakes, confirmedVolumes(call));
    const preview = buildPreview(fitted, planned);
    const requireAgents = () => checkAgents({ connection, call, shell }, planned);
    const upload = requests.forDeployment;
    // A changed secret restarts its users. So a Compose project's are stored after the last refusal and the uploads.
    const storesSecrets = !isDry && "storeSecrets" in blueprint;
    const uploaded = storesSecrets ? await requireAgents().then(upload) : undefined;
    const stored = storesSecrets ? await blueprint.storeSecrets(connection.api, {}) : compared;
    const secrets = stored?.flatMap(({ sealed: _sealed, ...secret }) => (holdsOtherVariables(secret.name) ? [] : secret));
    const decided = { ...answered, ...toProjectValues(stored ?? []) };
    const comingSecrets = [...newSecrets, ...(copy.generatedSecrets ?? [])];
    const warningsOfNames = await warnOfUnknownNames(connection, shell, preview, blueprint.tenant, comingSecrets);
    if (!storesSecrets) await requireAgents();
    const unfit = await (isDry ? listFitWarnings : listBackupWarnings)(connection.api, toFit);
    const plan = isDry ? planned : await submit(connection, name, { ...(uploaded ?? (await upload())), ...decided }, consent);
    const result = {
      application: name,
      ...plan,
      ...(hasStakes(stakes) && { stakes }),
      ...(secrets && { secrets }),
      warnings: [...warningsOfFile, ...warningsOfNames, ...warn(shell, [...plan.warnings, ...unfit])],
    };
    for (const missingName of plan.missing.map(await lookUpFullNames(connection.api, "workload", plan.missing)))
      shell.err(`note: ${missingName} is not in the blueprint, and runs on; to stop it: aether app remove ${missingName}\n`);
    const conversion = changesConversion(plan) ? listConversionLines(blueprint) : [];
    const lines = [...conversion, ...planLines(plan, isDry), ...lifetimeLines(name, plan)].join("\n");
    if (isDry) {
      printResult(call, shell, { ...result, preview }, blueprintText(omitUnchanged(preview, plan)) + stakesText(stakes) + lines);
      return exit.done;
    }
    const hasPasswords = request.services.some(({ content }) => content.routes.some((route) => "passwordSecret" in route));
    return followAndCheck({ connection, call, shell }, result, lines, hasPasswords);
  });
};

const listConversionLines = (blueprint: Blueprint | ComposeBlueprint): readonly string[] =>
  "listPlanLines" in blueprint ? blueprint.listPlanLines() : [];

async function previewOffline(
  blueprint: Blueprint,
  call: Invocation,
  shell: Shell,
  warnings: readonly string[] | undefined,
): Promise<number> {
  for (const { workload } of [...blueprint.services, ...(blueprint.jobs ?? [])]) await checkLocalArtifact(workload);
  const preview = buildPreview(blueprint);
  const verdict = `the blueprint of ${blueprint.name} is valid; there is no cluster to compare it with`;
  const words = blueprintText(preview) + [...listConversionLines(blueprint), verdict].join("\n");
  printResult(call, shell, { application: blueprint.name, preview, warnings }, words);
  return exit.done;
}

async function followAndCheck(
  following: Following,
  result: Pick<DeployPlan, "services"> & { readonly application: string },
  lines: string,
  hasPasswords: boolean,
): Promise<number> {
  const { call } = following;
  const services = result.services.map((service) => service.name);
  const code = await followPlan(following, result, lines, async (deployments) => {
    if (hasPasswords) await checkRoutePasswords(following, (shown) => services.includes(shown.name));
    if (call.switched("wait")) await requireServing(following, services, deployments, call.switched("start-empty"));
  });
  if (result.services.some(({ deployment }) => deployment !== null)) noteUncheckedServing(following, result.application);
  return code;
}

async function followPlan(
  following: Following,
  result: Pick<DeployPlan, "services">,
  lines: string,
  check: FinalCheck,
): Promise<number> {
  const { call, shell } = following;
  await followUndeployedRoutes(following, result);
  const ids = result.services.flatMap(({ deployment }) => deployment ?? []);
  if (ids.length === 0) {
    printResult(call, shell, { ...result, deployments: [] }, lines);
    await check([]);
    return exit.done;
  }
  shell.err(`${lines}\n`);
  const goal = call.switched("wait") ? "end" : "rest";
  try {
    return await followToConclusion(following, ids, goal, result, check);
  } finally {
    // A suspended release fails the command, and keeps its protection.
    await warnOfUnconfirmedProtection(following, ids);
  }
}

const blueprintPath = (call: Invocation): string => call.args["file"] ?? blueprintDefault;

/** A bare word in place of the file may be a mistyped verb, or one of `aether app`. */
function verbHint(path: string): string | undefined {
  if (/[./]/.test(path)) return undefined;
  const ownVerb = suggest(path, ["status", "promote", "rollback", "complete"]);
  const verb = ownVerb ?? suggest(path, ["pause", "resume", "list", "show", "history"]);
  const group = ownVerb === undefined ? "app" : "deploy";
  return verb === undefined ? undefined : `did you mean: ${["aether", group, verb].join(" ")}`;
}

export async function readBlueprint(call: Invocation, shell: Shell): Promise<Blueprint | ComposeBlueprint> {
  const path = blueprintPath(call);
  const stage = call.text("stage");
  const strategy = strategies.find((each) => each === call.text("strategy"));
  if (stage !== undefined && !isName(stage)) throw usage(`--stage must be ${nameValue.rule}`, "for example --stage production");
  const choices = { name: chosenName(call), stage, strategy };
  const hint = verbHint(path) ?? "name a blueprint or a Compose file, or write an example: aether init";
  if (/\.jar$/i.test(path)) throw usage("that is a program, not a blueprint", hint);
  const text = await readTextFile(path, { what: "the blueprint", hint });
  if (isYaml(path, text)) return (await import("../compose/deploy.ts")).readComposeFile(call, shell, choices);
  const stray = composeFlags.find((flag) => call.command.flags.includes(flag) && call.texts(flag.name).length > 0);
  if (stray !== undefined) throw usage(`--${stray.name} is only for a Compose file`, "a blueprint has stages: --stage NAME");
  refuseOtherKind(path, text, "blueprint");
  const parsed = parseBlueprint(text, fileEnvironment(path, shell.env), choices);
  if ("errors" in parsed) throw faultsFailure(path, parsed.errors, "docs/reference/blueprint-toml.md");
  return {
    ...parsed.ok,
    services: parsed.ok.services.map((each) => ({ ...each, workload: withAbsolutePaths(path, each.workload) })),
    jobs: (parsed.ok.jobs ?? []).map((each) => ({ ...each, workload: withAbsolutePaths(path, each.workload) })),
  };
}

/** Both requests share what has been asked. So each tag costs one question, and what is deployed is what was planned. */
export function prepareRequests(blueprint: Blueprint, following: Following, pins: Pins) {
  return {
    forPlan: () => buildRequest(blueprint, following, pins, true),
    forDeployment: () => buildRequest(blueprint, following, pins, false),
  };
}

/**
 * Pins what the blueprint names (artifacts, images, scaling models) to digests. With `dryRun` nothing is uploaded, and the cluster only
 * answers with its plan.
 */
async function buildRequest(blueprint: Blueprint, { connection, call, shell }: Following, pins: Pins, dryRun: boolean) {
  const { tenant, stage, services: parsed, jobs: parsedJobs = [] } = blueprint;
  const pinPart = async (part: Parameters<typeof fitPart>[1]) => {
    const workload = await fitPart(blueprint, part, (name) => readClusterFacts(connection, name));
    return pinnedSpec(workload, connection, shell, !dryRun, pins);
  };
  const services = [];
  for (const { scaling, ...service } of parsed) {
    const policy =
      scaling && (await pinnedPolicy(scaling, (written) => beside(blueprintPath(call), written), connection, shell, !dryRun));
    const settings = { ...service.settings, ...(policy && { scaling: policy }) };
    services.push(declaredService({ ...service, scaling, settings }, await pinPart(service)));
  }
  const jobs = [];
  for (const job of parsedJobs) jobs.push(declaredJob(job, await pinPart(job)));
  return {
    ...(tenant !== undefined && { tenant }),
    ...(stage !== undefined && { stage }),
    services,
    ...(jobs.length > 0 && { jobs }),
    ...(blueprint.renames && { renames: blueprint.renames }),
    replace: call.switched("replace"),
    force: call.switched("force"),
    dryRun,
  };
}

type DeployRequest = Awaited<ReturnType<typeof buildRequest>>;

async function submit({ api }: Connection, name: string, request: DeployRequest, consent: Consent = {}): Promise<DeployPlan> {
  const send = (fields: Consent) => clientOf(api).applications.deploy(name, once({ body: { ...request, ...fields } }));
  return (await send(consent)).answer;
}

function toPlanned(name: string, request: DeployRequest, secrets: readonly string[]): Planned {
  const { replace: _replace, force: _force, dryRun: _dryRun, ...spec } = request;
  const specs = [...spec.services.map(({ content }) => content.spec), ...(spec.jobs ?? []).map((job) => job.spec)];
  return { object: { kind: "application", name, spec }, specs, secrets };
}

async function requireFreePorts({ api }: Connection, planned: Planned, plan: DeployPlan): Promise<void> {
  if (planned.specs.some(({ template }) => template.ports.some(({ host }) => host !== undefined)))
    refuseTakenPorts(await listWaiting(api, planned), plan);
}
