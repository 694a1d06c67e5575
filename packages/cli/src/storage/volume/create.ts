import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { parseBytes } from "@aether/core/internal/kernel/text/parse-amount";
import { CreateVolume } from "@aether/core/internal/storage/volume/commands";
import { VolumeDriver } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { followVolume } from "./follow.ts";

/** `aether volume create NAME --size SIZE`. */
export const run: Run = (call, shell) => {
  const sizeBytes = checkedSize(call.text("size"));
  if (!VolumeDriver.literals.some((each) => each === (call.text("driver") ?? "folder")))
    throw usage(`--driver takes one of ${VolumeDriver.literals.join(", ")}`, "see: docs/guides/storage/volumes.md");
  const flags = ["driver", "node", "location", "options", "tenant"].map((flag) => [flag, call.text(flag)] as const);
  const given = Object.fromEntries(flags.filter(([, value]) => value !== undefined));
  const command = CreateVolume.parse(
    CreateVolume.unparsed(call.arg("name"), { ...given, ...parseOrigin(call.text("snapshot")), sizeBytes }),
  );
  if ("rejected" in command) throw usage(command.message, "see: aether volume create --help");
  const { type: _type, id, ...body } = command;
  return withWorkloads(call, shell, async ({ api }) => {
    const { index } = await clientOf(api).workloads.createVolume(id, once({ body }));
    const volume = await followVolume(api, call, id, {
      what: body.from === undefined ? `${id} has its room on ${body.node}` : `${id} holds the snapshot's data`,
      withinMs: body.from === undefined ? 30_000 : 3_600_000,
      hint: `it goes on waiting; to give it up: aether volume remove ${id}`,
      isReached: ({ node, standalone }) => (body.node === undefined || node !== "") && standalone?.origin?.state !== "copying",
    });
    const { origin } = volume.standalone ?? {};
    if (origin?.state === "failed")
      throw new Failure(exit.failed, `${id} was not copied: ${origin.why}`, `before you try again: aether volume remove ${id}`);
    const place =
      volume.node === ""
        ? `will be on ${volume.standalone?.requestedNode ?? "the node of its first user"}`
        : `is on ${volume.node}`;
    printResult(call, shell, { ...volume, index }, `volume ${id} of ${bytesText(sizeBytes)} ${place}`);
    return exit.done;
  });
};

export function checkedSize(text: string | undefined): number {
  const sizeBytes = parseBytes(text ?? "");
  if (sizeBytes >= 2 ** 20) return sizeBytes;
  throw usage("--size takes a size of at least 1MiB", "for example --size 10GiB");
}

function parseOrigin(text: string | undefined): object {
  if (text === undefined) return {};
  const [, volume, snapshot] = /^([^@.]+)@(.+)$/.exec(text) ?? [];
  if (snapshot !== undefined) return { from: { volume, snapshot } };
  throw usage("--snapshot takes a snapshot of a standalone volume, as VOLUME@NAME", "see: aether volume backup list --help");
}
