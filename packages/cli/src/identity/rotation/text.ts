/** Renders a rotation of the cluster secret as text. A holder is a member, agent, person or set of secrets that the rotation waits for. */
import type { RotationShown } from "@aether/core/internal/identity/rotation/routes";
import { isRunning, type Phase } from "@aether/core/internal/identity/rotation/transitions";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";

type Holder = RotationShown["holders"]["first"][number];

const command = "aether cluster rotate-secret";
const listedMax = 20;

const meanings: Readonly<Record<Phase, string>> = {
  distributing: "step 1 of 4, members get the new secret",
  reissuing: "step 2 of 4, agents and people get new certificates",
  switching: "step 3 of 4, members switch to new certificates",
  retiring: "step 4 of 4, members refuse the old CA",
  done: "done",
  aborted: "aborted",
};

const formatHolder = ({ kind, name }: Holder): string =>
  kind === "secrets" || kind === "sites" ? counted(Number(name), kind.slice(0, -1)) : `${kind} ${name}`;

function suggestRemedy({ kind, name, absent, required }: Holder, phase: Phase): string {
  if (kind === "secrets") return "the leader is sealing them again";
  if (kind === "hub") return "it learns the new CA from the next summary that reaches it; or: aether site disconnect";
  if (kind === "sites") return "each learns the new CA with its next heartbeat; --finish cuts off only those that are silent";
  if (kind === "person" && required) return `they run ${command} --resume; or another operator takes over with --finish`;
  if (kind === "person") return `they run any command, such as aether workload list; or: aether operator revoke ${name}`;
  if (kind === "agent")
    return absent
      ? `absent: start it, or: aether node revoke ${name}`
      : "it follows at its next heartbeat, unless node top shows a fault";
  if (absent) return `absent: start it, or take it out: aether node shutdown ${name} --force --reason lost`;
  const resume = phase === "distributing" ? `${command} --resume where it was started, or ` : "";
  return `if this lasts: ${resume}aether node logs ${name}`;
}

/** One line. */
export function progressText({ phase, holders }: RotationShown): string {
  const names = holders.first.slice(0, 3).map((holder) => `${formatHolder(holder)}${holder.absent ? " (absent)" : ""}`);
  const more = holders.count > names.length ? ` and ${holders.count - names.length} more` : "";
  return `${meanings[phase]}${names.length === 0 ? "" : `; waiting for ${names.join(", ")}${more}`}`;
}

/** For `cluster status`. */
export const renderRunningRotation = (rotation: RotationShown | undefined): string =>
  rotation === undefined ? "" : `secret rotation: ${progressText(rotation)} (${command} --status)\n`;

export function statusText(rotation: RotationShown | null): string {
  if (rotation === null) return "the cluster secret was never rotated";
  const { number, phase, since, by, previous, next, holders, overlapUntil } = rotation;
  const cas = `CA ${previous.pin.slice(0, 12)} to ${next.pin.slice(0, 12)}`;
  const head = `rotation ${number} by ${by}, ${cas}: ${meanings[phase]} (${isRunning(phase) ? "since " : ""}${momentText(since)} UTC)`;
  if (!isRunning(phase)) return [head, ...leftBehindLines(rotation)].join("\n");
  const listed = holders.first.slice(0, listedMax);
  return [
    head,
    ...listed.map((holder) => `  waiting for ${formatHolder(holder)}: ${suggestRemedy(holder, phase)}`),
    ...(holders.count > listed.length ? [`  and for ${holders.count - listed.length} more`] : []),
    ...(overlapUntil === null ? [] : [`the overlap ends at ${momentText(overlapUntil)} UTC; to end it now: ${command} --finish`]),
    ...(phase === "distributing" ? [`to stop it: ${command} --abort`] : []),
  ].join("\n");
}

function leftBehindLines({ leftBehind: { count, ids } }: RotationShown): readonly string[] {
  const lines = ids.slice(0, listedMax).map((id) => {
    const [kind, name] = id.split(":");
    const cure =
      kind === "person"
        ? `to give them access again: aether operator add ${name}`
        : `aether node revoke ${name}, then join it with a new token`;
    return `  left behind: ${kind} ${name}; ${cure}`;
  });
  return count > lines.length ? [...lines, `  and ${count - lines.length} more`] : lines;
}

/** What `--finish` would cost now. */
export function lossText({ holders, phase }: RotationShown): string {
  const lost = holders.first
    .filter(({ required }) => !required)
    .map((holder) => (holder.kind === "sites" ? "sites that are silent" : formatHolder(holder)));
  if (phase === "distributing") return "People and absent agents will get no time for new certificates, and lose access";
  const more = lost.length > listedMax || holders.count > holders.first.length ? " and more" : "";
  return lost.length === 0
    ? "The overlap ends"
    : `The overlap ends, and these lose access: ${lost.slice(0, listedMax).join(", ")}${more}`;
}
