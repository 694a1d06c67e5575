/** `aether git sync|approve|suspend|resume|patch|remove`. */
import { putsDataAtStake } from "@aether/core/internal/sources/git-source/volume-reasons";
import { consentTo } from "@aether/core/internal/cluster/consent/commands";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withSource } from "./connection.ts";
import { followSource } from "./follow.ts";
import { shortId, waitingLines } from "./status-text.ts";

export const sync: Run = (call, shell) => withSource(call, shell, (api, { name }) => followSource(api, name, null, call, shell));

export const approve: Run = (call, shell) =>
  withSource(call, shell, async (api, { name, waiting }) => {
    if (waiting === null)
      throw new Failure(exit.rejected, `no commit of git source ${name} waits for approval`, `see: aether git status ${name}`);
    const digest = call.text("digest");
    if (digest === undefined) {
      shell.err(`${waitingLines(waiting).map(printable).join("\n")}\n`);
      // The flag --yes names no volume, and a newer commit may wait than the one that its author has seen.
      const isDataAtStake = putsDataAtStake(waiting);
      if (isDataAtStake && !shell.inIsTerminal)
        throw new Failure(
          exit.rejected,
          "this commit puts data at stake, and there is no terminal to confirm it on",
          `if that is what you want: aether git approve ${name} --digest ${waiting.digest}`,
        );
      await confirm(shell, "this commit will be applied", call.switched("yes") && !isDataAtStake);
    }
    // A digest that the person gives covers the list of volumes, and the member refuses that of another list.
    await clientOf(api).git.approve(
      name,
      once({ body: { digest: digest ?? waiting.digest, ...consentTo(waiting.volumes ?? []) } }),
    );
    return followSource(api, name, `approved commit ${shortId(waiting.commit)}`, call, shell);
  });

export const suspend: Run = (call, shell) => {
  const reason = call.text("reason")?.replaceAll(/\s+/g, " ").trim() ?? "";
  const forMs = call.duration("for");
  if (reason === "" || reason.length > 300)
    throw usage("--reason must have 1 to 300 characters", "for example --reason 'incident 42'");
  if (forMs !== undefined && (forMs < 1_000 || forMs > 366 * 86_400_000))
    throw usage("--for must be from 1s to 366d", "for example --for 2h");
  return withSource(call, shell, async (api, { name }) => {
    await clientOf(api).git.suspend(name, once({ body: { reason, ...(forMs !== undefined && { forMs }) } }));
    const source = await clientOf(api).git.get(name);
    const until = source.suspended?.until == null ? `: aether git resume ${name}` : ` ${momentText(source.suspended.until)} UTC`;
    printResult(
      call,
      shell,
      source,
      `git source ${name} is suspended until${until}\nchanges of its objects are recorded as drift meanwhile`,
    );
    return exit.done;
  });
};

export const resume: Run = (call, shell) =>
  withSource(call, shell, async (api, { name }) => {
    const { changed } = await clientOf(api).git.resume(name, once());
    return followSource(api, name, changed ? `resumed git source ${name}` : `git source ${name} is not suspended`, call, shell);
  });

export const patch: Run = (call, shell) =>
  withSource(call, shell, async (api, { name }) => {
    const answer = await clientOf(api).git.patch(name, { timeoutMs: 70_000 });
    // A file may hold anything, so a terminal gets it escaped.
    const text = shell.outIsTerminal ? answer.patch.replaceAll(/[^\r\n\t]+/g, printable) : answer.patch;
    shell.out(call.output === "json" ? `${JSON.stringify(answer)}\n` : text);
    for (const note of answer.notes) shell.err(`note: ${printable(note)}\n`);
    if (answer.patch === "" && answer.notes.length === 0) shell.err("note: nothing differs from the applied commit\n");
    return exit.done;
  });

export const remove: Run = (call, shell) =>
  withSource(call, shell, async (api, { name, objects, spec }) => {
    const kept = `${counted(objects, "object")} ${objects === 1 ? "stays" : "stay"}, without an owner`;
    await confirm(shell, `the cluster will no longer follow ${name}; ${kept}`, call.switched("yes"));
    const { index } = await clientOf(api).git.remove(name, once());
    printResult(call, shell, { name, index, objects }, `removed git source ${name}; ${kept}`);
    // An age key may be the only one that opens the repository's secrets.
    if (JSON.stringify(spec).includes("${secrets:"))
      shell.err("note: its credentials stay too, under aether-git/; see: aether secret list\n");
    return exit.done;
  });
