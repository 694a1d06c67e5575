/** A program that finds its data folder empty may install itself anew, so a person is asked first. */
import { confirm } from "../../base/terminal/confirm.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Converted } from "@aether/node/internal/delivery/compose/convert/blueprint";

const flag = "--start-empty";

/** `--yes` does not count, because scripts give it for other questions and it names no data. */
export async function confirmEmptyStart(
  { name, emptied, hostNameDoubts }: Pick<Converted, "name" | "emptied" | "hostNameDoubts">,
  shell: Shell,
): Promise<void> {
  for (const service of hostNameDoubts)
    await confirm(shell, `This starts ${name}/${service} under a new host name, so it may not find its data`, false, flag);
  if (emptied.length === 0) return;
  const lines = emptied.map(({ folder, why }) => printable(`  ${folder}: ${why}`));
  const finding = ["these have files that are not uploaded, so their services will find them empty:", ...lines].join("\n");
  const remedy = `bring the data afterwards with aether import data ${name}, as docs/guides/delivery/compose-move.md shows`;
  shell.err(`warning: ${finding}\nYou can ${remedy}.\n`);
  await confirm(shell, `This starts ${name} without those files`, false, flag);
}
