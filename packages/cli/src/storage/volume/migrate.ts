/** `aether volume migrate`. */
import { formatUsers } from "@aether/core/internal/migration/volume/users-text";
import { randomBytes } from "node:crypto";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import type { MovePlanShown, MoveShown } from "@aether/core/internal/migration/volume/routes";
import { isSamePlace, type Storage } from "@aether/core/internal/workloads/spec/storage";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { prepareEnding } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { watchProgress } from "../../workloads/migration/follow.ts";
import { confirmLeftBehind, leftBehindLines } from "../../base/placement/left-behind.ts";
import { parseBandwidth } from "../../workloads/migration/migrate.ts";
import { withConnection } from "../../base/context/connection.ts";
import { driverNames, isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import { volumeSizeText } from "@aether/core/internal/storage/volume/size-text";
import { requireVolume } from "../../base/placement/volumes.ts";
import { lookUpFullNames } from "../../base/names/lookup.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { nameInPlan } from "@aether/core/internal/workloads/names/words";

export const run: Run = async (call, shell) => {
  const volume = call.arg("volume");
  const name = nameFor(call, volume);
  const storage = parseStorage(call);
  const to = call.text("to");
  const cold = call.switched("cold");
  const bytesPerSecond = parseBandwidth(call);
  const keepMs = parseKeep(call);
  const goal = { ...(to !== undefined && { to }) };
  const limits = { ...(bytesPerSecond !== undefined && { bytesPerSecond }), ...(keepMs !== undefined && { keepMs }) };
  const migrate = async (api: Api): Promise<void> => {
    const { volumeMigrations } = clientOf(api);
    const plan = await volumeMigrations.plan(volume, { query: { ...goal, ...storage, cold: String(cold) } });
    const text = planText(plan);
    if (call.switched("dry-run")) return printResult(call, shell, plan, [text, ...leftBehindLines(plan.leftBehind)].join("\n"));
    await confirmLeftBehind(shell, plan.leftBehind, call.switched("yes"));
    const id = randomBytes(4).toString("hex");
    const awaitUsers = call.switched("detach")
      ? undefined
      : await prepareEnding(api, shell, { volumes: [volume] }, call.duration("timeout"));
    await volumeMigrations.start(id, once({ body: { volume, cold, ...goal, ...limits, ...(storage && { storage }) } }));
    if (awaitUsers === undefined)
      return printResult(call, shell, { id }, `${name} migrates; follow it: aether operation show ${id} --watch`);
    shell.err(`${text}\n`);
    await (plan.mode === "disk" ? followDisk : follow)(api, id, volume, call, shell);
    await awaitUsers("the volume has migrated");
  };
  await withConnection(call, shell, ({ api }) => migrate(api));
  return exit.done;
};

function parseStorage(call: Invocation): Storage | undefined {
  const named = call.text("driver");
  const location = call.text("location");
  const options = call.text("options");
  if (named === undefined && (location ?? options) === undefined) return undefined;
  const driver = driverNames.find((each) => each === named);
  if (driver === undefined)
    throw usage(`--driver takes one of ${driverNames.join(", ")}`, "--location and --options need it too");
  return { driver, ...(location !== undefined && { location }), ...(options !== undefined && { options }) };
}

function parseKeep(call: Invocation): number | undefined {
  const text = call.text("keep-source");
  const keepMs = text === undefined ? undefined : parseDurationMs(text);
  if (keepMs === undefined || (keepMs >= 0 && keepMs <= 30 * 86_400_000)) return keepMs;
  throw usage("--keep-source takes a time from 0s to 30d", "for example --keep-source 72h");
}

const storageText = ({ driver, location }: Storage): string =>
  location === undefined || isOnCloudDisk(driver) ? driver : `${driver} at ${location}`;

const nameMoved = (api: Api, { volumes }: MoveShown): Promise<(id: string) => string> =>
  lookUpFullNames(
    api,
    "volume",
    volumes.map(({ id }) => id),
  );

function planText(plan: MovePlanShown): string {
  const { mode, from, to, volumes } = plan;
  const instance = formatUsers(plan);
  const how = {
    cold: `${instance === null ? "nothing can use it" : `${instance} does not run`} until all is copied`,
    precopy: `${instance} runs while most is copied, and then stops for the rest`,
    mirror: `${instance} runs on, and pauses for the switch`,
    disk: `nothing is copied; ${instance === null ? "nothing can use it" : `${instance} stops`} while the vendor moves the cloud disk`,
    live: `${instance} migrates live, with its memory, and pauses for the switch`,
  };
  return [
    ...volumes.map((each) => {
      const way = `${storageText(each.from)} on ${from} to ${storageText(each.to)} on ${to ?? "the best node"}`;
      return `${nameInPlan(plan, each.id)} (${volumeSizeText(each.sizeBytes)}): ${way}`;
    }),
    how[mode],
  ].join("\n");
}

async function followDisk(api: Api, id: string, volume: string, call: Invocation, shell: Shell): Promise<void> {
  const name = nameFor(call, volume);
  const startedAt = Date.now();
  const ended = await watchProgress(api, id, shell);
  if (ended.state !== "completed") {
    const hint = `to copy it to a new disk, name a node in another zone: aether volume migrate ${name} --to NODE`;
    throw new Failure(exit.failed, `${name} has not moved: ${ended.targets[0]?.why || ended.why}`, hint);
  }
  const moved = await requireVolume(api, volume);
  printResult(
    call,
    shell,
    moved,
    `${name} has moved to ${moved.node} with its cloud disk in ${humanDuration(Date.now() - startedAt)}`,
  );
}

async function follow(api: Api, id: string, volume: string, call: Invocation, shell: Shell): Promise<void> {
  const name = nameFor(call, volume);
  const startedAt = Date.now();
  const ended = await watchProgress(api, id, shell);
  const client = clientOf(api);
  const move = await orNull(client.volumeMigrations.get(id));
  const live = await orNull(client.migrations.get(id));
  const took = humanDuration(Date.now() - startedAt);
  const hint = `see: aether volume show ${name}`;
  if (live?.phase === "committed") {
    const { instance, from, to, digest, limits } = live;
    const until = move?.keptUntil == null ? "" : ` until ${momentText(move.keptUntil)}`;
    const nameOf = await lookUpFullNames(api, "workload", [instance]);
    const lines = [
      `${name} has migrated with ${nameOf(instance)} from ${from} to ${to} in ${took}`,
      `both sides have the checksum ${digest?.slice(0, 16)}; ${from} ${limits.keepMs ? `keeps its copy${until}` : "deletes its copy"}`,
    ];
    return printResult(call, shell, live, lines.join("\n"));
  }
  const why = move?.why || live?.why || ended.targets[0]?.why || ended.why;
  if (move?.digest == null) throw new Failure(exit.failed, `${name} has not migrated, and is where it was: ${why}`, hint);
  if (ended.state === "needs-operator") throw new Failure(exit.failed, `${name} is on ${move.to} now, but ${why}`, hint);
  printResult(call, shell, move, resultLines(move, took, await nameMoved(api, move)).join("\n"));
}

function resultLines(
  { mode, from, to, volumes, phase, digest, switchMs, keptUntil }: MoveShown,
  took: string,
  nameOf: (id: string) => string,
): readonly string[] {
  const rebound = volumes.filter((each) => !isSamePlace(each.from, each.to));
  const goal = [...rebound.map((each) => storageText(each.to)), to].join(" on ");
  const kept = keptUntil === null ? "the full verification, which goes on" : momentText(keptUntil);
  return [
    `${volumes.map(({ id }) => nameOf(id)).join(", ")} migrated to ${goal} in ${took}${mode === "cold" ? "" : `; the switch took ${switchMs} ms`}`,
    `both sides have the checksum ${digest?.slice(0, 16)}; ${from} ${phase === "discarding" ? "deletes its copy" : `keeps its copy until ${kept}`}`,
    ...rebound.map(() => "a workload's file may go on naming the former driver; new volumes get the one that it names"),
  ];
}
